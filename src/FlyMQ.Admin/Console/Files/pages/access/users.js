import { button, field, input } from '../../components/controls.js';
import { confirmDanger, openForm } from '../../components/dialog.js';
import { badge, card, empty } from '../../components/layout.js';
import { pagedList } from '../../components/list.js';
import { toast } from '../../components/notice.js';
import { table } from '../../components/table.js';
import { get, path, send } from '../../lib/api.js';
import { h } from '../../lib/dom.js';
import { visible } from '../../lib/format.js';
import { mayOnCluster, me } from '../../lib/me.js';

export function usersTab(page) {
  const mayAlter = mayOnCluster('Alter');
  const quiet = (symbol) => ({ symbol, kind: 'quiet', isIconOnly: true });
  const actions = ({ name }) => [
    button(`Change the password of ${name}`, () => openPassword(name, list.refresh), quiet('key')),
    button(`Delete ${name}`, () => confirmDelete(name, list.refresh), quiet('trash-can')),
  ];
  const columns = [
    {
      title: 'User',
      kind: 'grow',
      cell: ({ name }) => [h('b', visible(name)), name === me.user && [' ', badge('info', 'You')]],
    },
    {
      title: 'Mechanisms',
      isOptional: true,
      cell: (user) =>
        h(
          'span.chips',
          user.mechanisms.map((name) => badge('plain', name)),
        ),
    },
    mayAlter && { title: 'Actions', kind: 'actions', cell: actions },
  ];
  const list = pagedList(page, {
    address: 'users',
    filters: { q: page.query.q },
    render: (users) => table(columns, users, { key: (user) => user.name }),
    whenEmpty: () => empty('user', 'No users'),
    everyMs: 10_000,
  });
  const add =
    mayAlter && button('Add user', () => openPassword(null, list.refresh), { symbol: 'plus', kind: 'primary' });
  return card(null, [h('div.toolbar', list.search('Filter users'), h('span.push', add)), list.content]);
}

/** Adds a user if `name` is null. */
function openPassword(name, onDone) {
  const secret = (key) => input(key, { type: 'password', required: true, autocomplete: 'new-password' });
  openForm({
    title: name === null ? 'Add a user' : `Change the password of ${visible(name)}`,
    text:
      name === me.user
        ? 'You will have to log in again.'
        : 'The password holds for Kafka clients, the API and this console.',
    fields: [
      name === null && field('Name', input('name', { required: true })),
      field('Password', secret('password')),
      field('Password again', secret('again')),
    ],
    submit: name === null ? 'Add user' : 'Change password',
    async onSubmit(values) {
      if (values.password !== values.again) throw new Error('The two passwords differ.');
      if (name === null && (await exists(values.name))) throw new Error(`The user ${values.name} exists already.`);
      toast((await send('PUT', path`users/${name ?? values.name}`, { body: { password: values.password } })).summary);
      onDone();
    },
  });
}

// The API would change the password of a user who exists.
const exists = async (name) =>
  (await get('users', { q: name, limit: 10_000 })).items.some((user) => user.name === name);

const confirmDelete = (name, onDone) =>
  confirmDanger({
    title: `Delete ${visible(name)}?`,
    text:
      name === me.user
        ? 'This is you. You will not be able to log in again.'
        : 'The user cannot log in any more. Rules that name the user stay.',
    name: name === me.user ? name : null,
    submit: 'Delete user',
    async action() {
      toast((await send('DELETE', path`users/${name}`)).summary);
      onDone();
    },
  });
