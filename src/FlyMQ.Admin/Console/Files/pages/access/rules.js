import { button, checkbox, field, input, select } from '../../components/controls.js';
import { confirmDanger, openForm } from '../../components/dialog.js';
import { badge, card, empty, muted } from '../../components/layout.js';
import { pagedList } from '../../components/list.js';
import { toast } from '../../components/notice.js';
import { table } from '../../components/table.js';
import { send } from '../../lib/api.js';
import { fill, h } from '../../lib/dom.js';
import { plural, visible } from '../../lib/format.js';
import { mayOnCluster, me } from '../../lib/me.js';

const OPERATIONS = {
  Topic: ['Read', 'Write', 'Describe', 'Create', 'Delete', 'Alter', 'DescribeConfigs', 'AlterConfigs', 'All'],
  Group: ['Read', 'Describe', 'Delete', 'All'],
  Cluster: [
    'Describe',
    'Create',
    'Alter',
    'DescribeConfigs',
    'AlterConfigs',
    'IdempotentWrite',
    'ClusterAction',
    'All',
  ],
  TransactionalId: ['Write', 'Describe', 'All'],
};

export function rulesTab(page) {
  if (!me.authorization) {
    const text = [
      'Every user may do everything. To give each user only what it needs, start the broker with ',
      h('code', 'authorization.enabled'),
      '.',
    ];
    return card(null, empty('lock-open', 'Access rules are off', text));
  }
  const mayAlter = mayOnCluster('Alter');
  const remove = (rule) =>
    button('Delete the rule', () => confirmDelete(rule, list.refresh), {
      symbol: 'trash-can',
      kind: 'quiet',
      isIconOnly: true,
    });
  const columns = [
    { title: 'Principal', cell: (rule) => h('b', visible(rule.principal)) },
    { title: 'Permission', cell: ({ permission }) => badge(permission === 'Allow' ? 'good' : 'bad', permission) },
    { title: 'Operation', cell: (rule) => rule.operation },
    {
      title: 'Resource',
      kind: 'grow',
      cell: (rule) => [
        muted(`${rule.resource_type} `),
        visible(rule.resource_name),
        rule.pattern_type === 'Prefixed' && [' ', badge('plain', 'prefix')],
      ],
    },
    { title: 'From', isOptional: true, cell: ({ host }) => (host === '*' ? muted('anywhere') : visible(host)) },
    mayAlter && { title: 'Actions', kind: 'actions', cell: remove },
  ];
  const list = pagedList(page, {
    address: 'acls',
    filters: { q: page.query.q },
    render: (rules) => table(columns, rules),
    whenEmpty: () =>
      empty('lock', 'No rules yet', 'A rule allows or denies a user an operation on a topic, a group or the cluster.'),
    everyMs: 10_000,
  });
  const add = mayAlter && button('Add rules', () => openAdd(list.refresh), { symbol: 'plus', kind: 'primary' });
  return card(null, [h('div.toolbar', list.search('Filter rules'), h('span.push', add)), list.content]);
}

function openAdd(onDone) {
  const operations = h('div.checkboxes');
  const type = select('resource_type', Object.keys(OPERATIONS), 'Topic', { onchange: showType });
  const name = input('resource_name', { required: true, placeholder: '* for all' });
  const pattern = select(
    'pattern_type',
    [
      ['Literal', 'The whole name'],
      ['Prefixed', 'A prefix'],
    ],
    'Literal',
  );

  function showType() {
    fill(
      operations,
      OPERATIONS[type.value].map((value) => checkbox('operation', value, { value })),
    );
    name.disabled = pattern.disabled = type.value === 'Cluster';
  }

  async function onSubmit({ user, operation: _, ...rule }, form) {
    const chosen = new FormData(form).getAll('operation');
    if (!chosen.length) throw new Error('Choose at least one operation.');
    const principal = user.startsWith('User:') ? user : `User:${user}`;
    const acls = chosen.map((operation) => ({ resource_name: 'kafka-cluster', ...rule, principal, operation }));
    const { existing = 0, unchanged } = await send('POST', 'acls', { body: { acls } });
    toast(unchanged ? 'These rules exist already. Nothing changes.' : `Added ${plural(acls.length - existing, 'rule')}`);
    onDone();
  }

  showType();
  openForm({
    title: 'Add rules',
    isWide: true,
    fields: [
      h(
        'div.fields',
        field('User', input('user', { required: true, placeholder: '* for all' })),
        field('Permission', select('permission', ['Allow', 'Deny'], 'Allow')),
        field('From address', input('host', { required: true, value: '*' })),
      ),
      h('div.fields', field('Resource', type), field('Name', name), field('Match', pattern)),
      h('fieldset', h('legend', 'Operations'), operations),
    ],
    submit: 'Add rules',
    onSubmit,
  });
}

const confirmDelete = (rule, onDone) =>
  confirmDanger({
    title: 'Delete this rule?',
    text: visible(
      `${rule.permission} ${rule.principal} to ${rule.operation} ${rule.resource_type} ${rule.resource_name}`,
    ),
    submit: 'Delete rule',
    async action() {
      toast(`Deleted ${plural((await send('DELETE', 'acls', { query: rule })).acls.length, 'rule')}`);
      onDone();
    },
  });
