import { button, checkbox } from '../components/controls.js';
import { badge, card, command, empty, link, pageHead, status } from '../components/layout.js';
import { pagedList } from '../components/list.js';
import { table } from '../components/table.js';
import { openCreateTopic } from '../dialogs/create-topic.js';
import { h } from '../lib/dom.js';
import { amount, bytes, count } from '../lib/format.js';
import { me } from '../lib/me.js';

export default function topics(page) {
  const create = () =>
    me.can_create_topics && button('Create topic', openCreateTopic, { symbol: 'plus', kind: 'primary' });
  const list = pagedList(page, {
    address: 'topics',
    filters: { q: page.query.q, internal: page.query.internal, sort: page.query.sort, order: page.query.order },
    render: (items) =>
      table([...COLUMNS, items.some(isTiered) && REMOTE], items, { key: (t) => t.name, ...list.sorting('name') }),
    whenEmpty: () =>
      me.can_create_topics
        ? empty(
            'layer-group',
            'No topics yet',
            'A topic holds records in the order in which they were produced. Create one with the button above, or in a terminal.',
            command('flymq-cli topics create orders --partitions 4'),
          )
        : empty('layer-group', 'No topics', 'There is no topic that you may see.'),
  });
  const internal = checkbox('internal', 'Show internal topics', {
    checked: page.query.internal === 'true',
    onchange: ({ target }) => list.filter({ internal: target.checked ? 'true' : null }),
  });
  return [
    pageHead('Topics', { actions: create() }),
    card(null, [h('div.toolbar', list.search('Filter topics'), h('span.push', internal)), list.content]),
  ];
}

export function topicStatus(topic) {
  if (topic.offline_partitions) return status('bad', `${count(topic.offline_partitions)} offline`);
  if (topic.partitions_with_leader_down)
    return status('bad', `${count(topic.partitions_with_leader_down)} with leader down`);
  if (topic.under_replicated_partitions)
    return status('warn', `${count(topic.under_replicated_partitions)} under-replicated`);
  if (topic.partitions_with_replica_down)
    return status('warn', `${count(topic.partitions_with_replica_down)} with a replica down`);
  return status('good', topic.replication_factor > 1 ? 'In sync' : 'Online');
}

export const isTiered = (topic) => typeof topic.remote_bytes === 'number';

export const topicMarks = (topic) => [
  topic.compacted && badge('info', 'Compacted'),
  isTiered(topic) && badge('info', 'Tiered'),
  typeof topic.held_records === 'number' &&
    badge(topic.held_records > 0 ? 'warn' : 'plain', `Retention held: ${count(topic.held_records)} would go`),
  topic.mirror && badge('warn', `Mirrored by ${topic.mirror}`),
  topic.internal && badge('plain', 'Internal'),
];

const REMOTE = { title: 'Remote', kind: 'number', isOptional: true, cell: (t) => bytes(t.remote_bytes) };

const COLUMNS = [
  {
    title: 'Topic',
    kind: 'grow',
    sort: 'name',
    cell: (t) => [link(['topics', t.name], t.name), topicMarks(t)],
  },
  { title: 'Status', sort: 'offline_partitions', isOptional: true, cell: topicStatus },
  { title: 'Partitions', sort: 'partitions', kind: 'number', isOptional: true, cell: (t) => count(t.partitions) },
  {
    title: 'Replicas',
    sort: 'replication_factor',
    kind: 'number',
    isOptional: true,
    cell: (t) => count(t.replication_factor),
  },
  {
    title: 'Records/s',
    sort: 'records_per_second',
    kind: 'number',
    isOptional: true,
    cell: (t) => amount(t.records_per_second),
  },
  { title: 'Records', sort: 'records', kind: 'number', cell: (t) => count(t.records) },
  { title: 'Size', sort: 'bytes', kind: 'number', cell: (t) => bytes(t.bytes) },
];
