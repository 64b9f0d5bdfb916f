import { card, command, empty, muted } from '../../components/layout.js';
import { pagedList } from '../../components/list.js';
import { table } from '../../components/table.js';
import { h } from '../../lib/dom.js';
import { amount, bytes, visible } from '../../lib/format.js';

const entityOf = ({ entity }) =>
  Object.entries(entity).map(([type, name]) => [
    muted(`${type} `),
    name === null ? '(default)' : h('b', visible(name)),
    ' ',
  ]);

const valueOf = (name, value) => (name.endsWith('byte_rate') ? `${bytes(value)}/s` : amount(value));

const COLUMNS = [
  { title: 'For', kind: 'grow', cell: entityOf },
  { title: 'Quota', cell: ({ name }) => h('code', name) },
  { title: 'Limit', kind: 'number', cell: ({ name, value }) => valueOf(name, value) },
];

export function quotasTab(page) {
  const rowsOf = ({ entity, values }) => Object.entries(values).map(([name, value]) => ({ entity, name, value }));
  const list = pagedList(page, {
    address: 'quotas',
    render: (quotas) => table(COLUMNS, quotas.flatMap(rowsOf)),
    whenEmpty: () =>
      empty(
        'gauge',
        'No quotas',
        'A quota limits the rate of a user, client or address. Set one in a terminal.',
        command('flymq-cli quotas set --for user=anna consumer_byte_rate=10MB'),
      ),
    everyMs: 10_000,
  });
  return card(null, list.content);
}
