import { fill, h } from '../lib/dom.js';
import { button, field, input } from './controls.js';
import { notice } from './notice.js';

/** Opens a modal dialog. It is removed when it is closed, or when the user leaves the page. */
export function openDialog(label, kind, ...content) {
  const dialog = h('dialog', { class: kind, 'aria-label': label, onclose: () => dialog.remove() }, content);
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

export const closeDialogs = () => document.querySelectorAll('dialog').forEach((dialog) => dialog.close());

/** A panel at the side that shows the details of a row. */
export function openDrawer(title, content, actions) {
  const close = button('Close', () => drawer.close(), { symbol: 'xmark', kind: 'quiet', isIconOnly: true });
  const drawer = openDialog(
    title,
    'drawer',
    h('header', h('h2', title), close),
    h('div.body', { tabindex: 0 }, content),
    actions && h('footer', actions),
  );
  drawer.onclick = (event) => event.clientX < drawer.offsetLeft && event.target === drawer && drawer.close();
  return drawer;
}

/**
 * A dialog with a form. It stays open and shows the reason if `onSubmit` fails.
 * @param {{title: string, text?: any, fields?: any, submit: string, isDangerous?: boolean, isWide?: boolean,
 *   onSubmit: (values: Object<string, string>, form: HTMLFormElement) => Promise<void>}} options
 * @returns {HTMLFormElement}
 */
export function openForm({ title, text, fields, submit, isDangerous, isWide, onSubmit }) {
  const problem = h('div.problem');
  const send = h('button.button', { type: 'submit', class: isDangerous ? 'danger' : 'primary' }, submit);

  async function onsubmit(event) {
    event.preventDefault();
    if (send.ariaBusy) return;
    send.ariaBusy = 'true';
    try {
      await onSubmit(Object.fromEntries(new FormData(form)), form);
      dialog.close();
    } catch (error) {
      fill(problem, notice('bad', error.message));
      problem.scrollIntoView({ block: 'nearest' });
    } finally {
      send.ariaBusy = null;
    }
  }

  const form = h(
    'form',
    { onsubmit },
    h('header', h('h2', title)),
    h('div.body', text && h('p.muted', text), fields, problem),
    h(
      'footer',
      button('Cancel', () => dialog.close()),
      send,
    ),
  );
  const dialog = openDialog(title, isWide ? 'wide' : null, form);
  return form;
}

/**
 * Asks before an action that cannot be undone. With `name`, the user has to type that name.
 * @param {{title: string, text: any, submit: string, name?: string, choices?: Element[], action: () => Promise<void>}} options
 */
export function confirmDanger({ title, text, submit, name = '', choices = [], action }) {
  const oninput = ({ target }) => target.setCustomValidity(target.value === name ? '' : `Type ${name}`);
  const fields = name && field(['Type ', h('code', name), ' to confirm'], input('name', { required: true, oninput }));
  return openForm({ title, text, fields: [choices, fields], submit, isDangerous: true, onSubmit: action });
}
