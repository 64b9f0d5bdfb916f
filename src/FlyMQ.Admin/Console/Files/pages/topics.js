import { button, checkbox } from '../components/controls.js';
import { badge, card, command, empty, link, pageHead, status } from '../components/layout.js';
import { pagedList } from '../components/list.js';
import { table } from '../components/table.js';
import { openCreateTopic } from '../dialogs/create-topic.js';
import { h } from '../lib/dom.js';
import { amount, bytes, count } from '../lib/format.js';
import { me } from '../lib/me.js';
import { topicRates } from '../lib/topic-rates.js';

export default function topics(page) {
  const ratesOf = topicRates();
  const create = () =>
    me.can_create_topics && button('Create topic', openCreateTopic, { symbol: 'plus', kind: 'primary' });
  const list = pagedList(page, {
    address: 'topics',
    filters: { q: page.query.q, internal: page.query.internal },
    render: (items) => table(columns(ratesOf(items)), items, { key: (topic) => topic.name }),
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

const columns = (rates) => [
  {
    title: 'Topic',
    kind: 'grow',
    cell: (t) => [link(['topics', t.name], t.name), t.internal && badge('plain', 'Internal')],
  },
  { title: 'Status', isOptional: true, cell: topicStatus },
  { title: 'Partitions', kind: 'number', isOptional: true, cell: (t) => count(t.partitions) },
  { title: 'Replicas', kind: 'number', isOptional: true, cell: (t) => count(t.replication_factor) },
  { title: 'Records/s', kind: 'number', isOptional: true, cell: (t) => amount(rates.get(t.id)) },
  { title: 'Records', kind: 'number', cell: (t) => count(t.records) },
  { title: 'Size', kind: 'number', cell: (t) => bytes(t.bytes) },
];
