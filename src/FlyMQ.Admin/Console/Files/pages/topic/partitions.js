import { button, field, input } from '../../components/controls.js';
import { openForm } from '../../components/dialog.js';
import { badge, card, status } from '../../components/layout.js';
import { pagedList } from '../../components/list.js';
import { toast } from '../../components/notice.js';
import { table } from '../../components/table.js';
import { path, send } from '../../lib/api.js';
import { h, icon } from '../../lib/dom.js';
import { bytes, count, seconds } from '../../lib/format.js';
import { may } from '../../lib/me.js';
import { href, reload } from '../../lib/router.js';
import { isTiered } from '../topics.js';

const TIER_COLUMNS = [
  { title: 'Local start', kind: 'number', isOptional: true, cell: (p) => count(p.local_start_offset) },
  { title: 'Remote', kind: 'number', isOptional: true, cell: (p) => bytes(p.remote_bytes) },
  { title: 'Upload lag', kind: 'number', isOptional: true, cell: (p) => bytes(p.upload_lag_bytes) },
  { title: 'Waiting', kind: 'number', isOptional: true, cell: (p) => seconds(p.upload_lag_seconds) },
];

export function partitionsTab(page, topic) {
  const number = ({ partition }) =>
    may(topic, 'Read')
      ? h('a.name', { href: href(['topics', topic.name, 'records'], { partition }) }, partition)
      : partition;
  const columns = [
    { title: 'Partition', sort: 'partition', cell: number },
    {
      title: 'Leader',
      sort: 'leader',
      cell: ({ leader }) => (leader === null ? status('bad', 'Offline') : `Node ${leader}`),
    },
    {
      title: 'Replicas',
      sort: 'isr',
      cell: ({ replicas, isr }) =>
        h(
          'span.chips',
          replicas.map((id) => replica(id, isr.includes(id))),
        ),
    },
    {
      title: 'Start offset',
      kind: 'number',
      sort: 'start_offset',
      isOptional: true,
      cell: (p) => count(p.start_offset),
    },
    { title: 'End offset', kind: 'number', sort: 'end_offset', cell: (p) => count(p.end_offset) },
    { title: 'Records', kind: 'number', sort: 'records', isOptional: true, cell: (p) => count(p.records) },
    { title: 'Size', kind: 'number', sort: 'bytes', isOptional: true, cell: (p) => bytes(p.bytes) },
    ...(isTiered(topic) ? TIER_COLUMNS : []),
  ];
  const list = pagedList(page, {
    address: path`topics/${topic.name}/partitions`,
    filters: { sort: page.query.sort, order: page.query.order },
    render: (items) => table(columns, items, list.sorting('partition')),
    whenEmpty: () => null,
  });
  const add =
    may(topic, 'Alter') && !topic.internal && button('Add partitions', () => openAdd(topic), { symbol: 'plus' });
  return card('Partitions', list.content, add);
}

const replica = (id, isInSync) =>
  isInSync ? badge('plain', id) : badge('warn', icon('triangle-exclamation'), `${id} out of sync`);

function openAdd({ name, partitions }) {
  const total = input('count', { type: 'number', required: true, min: partitions + 1, value: partitions + 1 });
  openForm({
    title: 'Add partitions',
    text: 'Partitions cannot be removed again. New records of a key may go to another partition than its older ones.',
    fields: field('Partitions afterwards', total, `The topic has ${count(partitions)} now.`),
    submit: 'Add partitions',
    async onSubmit() {
      toast((await send('POST', path`topics/${name}/partitions`, { body: { count: total.valueAsNumber } })).summary);
      reload();
    },
  });
}
