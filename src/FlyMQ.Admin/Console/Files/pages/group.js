import { timeChart } from '../components/chart.js';
import { button } from '../components/controls.js';
import { diagnosisView, recordAddress } from '../components/diagnosis.js';
import { confirmDanger } from '../components/dialog.js';
import { clearsIn, gapOf, groupState, keepsUp, lagRecords, lagSeconds, trend } from '../components/lag.js';
import { badge, card, empty, link, muted, pageHead, slot, stat } from '../components/layout.js';
import { pagedList } from '../components/list.js';
import { notice, toast } from '../components/notice.js';
import { spanChoice, sumSeries } from '../components/span.js';
import { table } from '../components/table.js';
import { openReset } from '../dialogs/reset.js';
import { openSkip } from '../dialogs/skip.js';
import { get, path, send } from '../lib/api.js';
import { h, update } from '../lib/dom.js';
import { amount, count, NONE, plural, seconds, visible } from '../lib/format.js';
import { live } from '../lib/live.js';
import { may } from '../lib/me.js';
import { go } from '../lib/router.js';
import { queueCards } from './group/queue.js';

// With any other cause the group stands, and the trend of its last minutes predicts nothing.
const SLOWING = ['quota', 'hot_key', 'hot_partition', 'too_slow', 'backoff', 'locks_full'];

export default async function groupPage(page) {
  const id = page.parts[1];
  let isHeld = false;
  let detail = await get(path`groups/${id}`, null, page.signal);
  const isQueue = detail.group.type === 'share';
  const [state, summary, stats, members] = [h('span'), h('span'), slot('.stats'), slot()];
  const inRecords = timeChart(page, { label: 'Lag in records', format: amount });
  const inSeconds = timeChart(page, { label: 'Lag in seconds', format: seconds, unit: 'seconds' });

  async function load(signal) {
    const [now, { history }] = await Promise.all([
      get(path`groups/${id}`, null, signal),
      get(path`groups/${id}/history`, null, signal),
    ]);
    detail = now;
    update(state, groupState(now.group.state));
    update(summary, summaryOf(now));
    update(stats, figures(now.group, isHeld));
    update(members, now.members.length ? table(memberColumns(now.group), now.members) : noMembers());
    await inRecords.show(
      sumSeries('Lag', 'series-1', history, (point) => point.records),
      span.ms(),
    );
    await inSeconds.show(
      sumSeries('Behind', 'series-2', history, (point) => point.seconds),
      span.ms(),
    );
  }

  const mayReset = may(detail.group, 'Read');
  const reset = (preset) => openReset(detail.group, preset);
  const skip = (place, last) => openSkip(place, last, reset);
  const why = slot('.stack.diagnosis');

  // A cluster that cannot give a diagnosis still shows the group.
  async function diagnose(signal) {
    try {
      const diagnosis = await get(path`groups/${id}/why`, null, signal);
      isHeld = diagnosis.causes.some(({ reason }) => !SLOWING.includes(reason));
      update(why, diagnosisView(diagnosis, mayReset ? skip : null));
      update(stats, figures(detail.group, isHeld));
    } catch (error) {
      if (!error.status) throw error;
      update(why, notice('info', visible(error.message)));
    }
  }

  live(page, diagnose, 5000);
  const span = spanChoice(page, live(page, load));
  const offsets = pagedList(page, {
    address: path`groups/${id}/offsets`,
    filters: { sort: page.query.sort, order: page.query.order },
    render: (items) => table(offsetColumns(detail, mayReset && reset), items, offsets.sorting('partition')),
    whenEmpty: () =>
      detail.group.lag.unknown_reason === 'hidden_topics'
        ? empty('eye-slash', 'No offsets that you may see', 'You may not describe the topics of this group.')
        : empty('bookmark', 'No offsets yet', isQueue ? 'No worker has fetched.' : 'The group has not committed an offset.'),
  });
  const actions = [
    span.element,
    may(detail.group, 'Delete') && button('Delete', () => confirmDelete(id, isQueue), { symbol: 'trash-can' }),
    mayReset && button('Reset offsets', () => reset(), { symbol: 'clock-rotate-left', kind: 'primary' }),
  ];
  return [
    pageHead(id, { parent: ['Groups', ['groups']], beside: state, text: summary, actions }),
    why,
    isQueue && queueCards(page, id, mayReset),
    card(null, stats),
    h('div.columns', card('Lag in records', inRecords.element), card('Lag in seconds', inSeconds.element)),
    card('Offsets', offsets.content),
    card('Members', members),
  ];
}

const summaryOf = ({ group, assignor }) =>
  [
    plural(group.members, 'member'),
    `${group.type} protocol`,
    assignor && `${visible(assignor)} assignor`,
    `coordinated by node ${group.coordinator}`,
  ]
    .filter(Boolean)
    .join(' · ');

function figures({ lag, type }, isHeld) {
  const open = type === 'share' ? 'unfinished' : 'unread';
  const change =
    lag.trend === null
      ? NONE
      : [`${lag.trend >= 0.005 ? '+' : ''}${amount(Math.round(lag.trend * 100) / 100 || 0)}`, h('small', 'records/s')];
  const unknown = gapOf(lag)?.[1];
  return [
    stat('Lag', lagRecords(lag), unknown || (type === 'share' ? 'unfinished records that are due' : 'unread records')),
    stat('Behind', lagSeconds(lag), `age of the oldest ${open} record`),
    stat('Trend', change, lag.trend === null ? (unknown ? 'unknown' : 'not measured yet') : 'change of the lag'),
    isHeld
      ? stat('Cleared in', NONE, 'not while the cause lasts')
      : stat('Cleared in', clearsIn(lag), unknown ? 'unknown' : keepsUp(lag) ? 'the group keeps up' : 'at the present rate'),
  ];
}

const trendOf = ({ committed, end_offset: end, lag }) =>
  end !== null && committed > end ? badge('bad', 'Beyond the end') : trend(lag);

const committedOf = ({ topic, partition, committed, end_offset: end }) =>
  committed !== null && committed < end
    ? h(
        'a',
        { href: recordAddress({ topic, partition, offset: committed }), title: 'Show the first unread record' },
        count(committed),
      )
    : count(committed);

function offsetColumns({ group, members }, reset) {
  const isQueue = group.type === 'share';
  const resetOne = ({ topic, partition }) =>
    button(`Reset partition ${partition} of ${topic}`, () => reset({ topic, partition, to: 'shift', shift: 1 }), {
      symbol: 'clock-rotate-left',
      kind: 'quiet',
      isIconOnly: true,
    });
  const clients = new Map(members.map((member) => [member.id, member.client_id]));
  return [
    { title: 'Topic', cell: ({ topic }) => link(['topics', topic], topic) },
    { title: 'Partition', sort: 'partition', kind: 'number', cell: ({ partition }) => partition },
    { title: isQueue ? 'First unfinished' : 'Committed', sort: 'committed', kind: 'number', isOptional: true, cell: committedOf },
    {
      title: 'End offset',
      sort: 'end_offset',
      kind: 'number',
      isOptional: true,
      cell: (offset) => count(offset.end_offset),
    },
    { title: 'Lag', sort: 'lag', kind: 'number', cell: ({ lag }) => lagRecords(lag) },
    { title: 'Behind', sort: 'lag_seconds', kind: 'number', cell: ({ lag }) => seconds(lag?.seconds) },
    { title: 'Trend', sort: 'trend', isOptional: true, cell: trendOf },
    !isQueue && { title: 'Read by', isOptional: true, cell: ({ member }) => muted(visible(clients.get(member) ?? NONE)) },
    reset && { title: 'Actions', kind: 'actions', cell: resetOne },
  ];
}

function partitionsOf(topics) {
  const text = topics.map(({ topic, partitions }) => `${topic}: ${partitions.join(', ')}`).join('; ') || NONE;
  return h('span', { title: text }, visible(text));
}

function exceeds(topics, others) {
  const known = new Map(others.map(({ topic, partitions }) => [topic, new Set(partitions)]));
  return topics.some(({ topic, partitions }) => partitions.some((partition) => !known.get(topic)?.has(partition)));
}

function progressOf({ assignment, target }) {
  if (exceeds(assignment, target)) return badge('warn', 'Has to give up partitions');
  return exceeds(target, assignment) ? badge('info', 'Waits for partitions') : muted('At its target');
}

const memberColumns = ({ type }) => (type === 'consumer' ? [...MEMBER_COLUMNS, ...TARGET_COLUMNS] : MEMBER_COLUMNS);

const TARGET_COLUMNS = [
  { title: 'Target', kind: 'grow', cell: ({ target }) => partitionsOf(target) },
  { title: 'Rebalance', isOptional: true, cell: progressOf },
  { title: 'Protocol', isOptional: true, cell: ({ protocol }) => muted(protocol) },
];

const MEMBER_COLUMNS = [
  { title: 'Client', cell: (member) => visible(member.client_id) },
  { title: 'Host', cell: (member) => member.host.replace(/^\//, '') },
  {
    title: 'Member',
    kind: 'grow',
    isOptional: true,
    cell: (member) => h('code.muted', visible(member.instance_id ?? member.id)),
  },
  { title: 'Partitions', kind: 'grow', cell: ({ assignment }) => partitionsOf(assignment) },
];

const noMembers = () =>
  h('p.padded.muted', 'No consumer is connected. The group keeps its offsets, and they can be reset.');

const confirmDelete = (id, isQueue) =>
  confirmDanger({
    title: `Delete ${visible(id)}?`,
    text: isQueue
      ? 'The group forgets its unfinished and dead jobs. New workers begin where its share.auto.offset.reset says: by default at the start, so finished jobs run again.'
      : 'This deletes the offsets of the group. Its consumers will start again where their auto.offset.reset says.',
    submit: 'Delete group',
    async action() {
      await send('DELETE', path`groups/${id}`);
      toast(`Deleted the group ${visible(id)}`);
      go(['groups']);
    },
  });
