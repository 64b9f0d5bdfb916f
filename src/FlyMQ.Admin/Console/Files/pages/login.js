import { field, input } from '../components/controls.js';
import { notice } from '../components/notice.js';
import { logIn } from '../lib/api.js';
import { fill, h } from '../lib/dom.js';

/** @param {string} [reason] Why the user has to log in again. */
export function loginPage(onLogin, reason) {
  const problem = h('div.problem', reason && notice('info', reason));
  const user = input('user', { required: true, autocomplete: 'username', autocapitalize: 'none' });
  const password = input('password', { type: 'password', required: true, autocomplete: 'current-password' });
  const send = h('button.button.primary', { type: 'submit' }, 'Log in');

  async function onsubmit(event) {
    event.preventDefault();
    send.ariaBusy = 'true';
    try {
      await logIn(user.value, password.value);
      await onLogin();
    } catch (error) {
      fill(problem, notice('bad', error.message));
      password.select();
    } finally {
      send.ariaBusy = null;
    }
  }

  document.title = 'Log in · FlyMQ';
  queueMicrotask(() => user.focus());
  return h(
    'main.login',
    h('img', { src: 'console/logo.svg', alt: '', width: 48, height: 48 }),
    h('h1', 'Log in to FlyMQ'),
    h('form.card', { onsubmit }, problem, field('User', user), field('Password', password), send),
    h(
      'p.muted',
      'A new broker has the user ',
      h('code', 'admin'),
      '. Its first start prints the password, and keeps it in the file ',
      h('code', 'admin-password'),
      ' of the data folder.',
    ),
  );
}
