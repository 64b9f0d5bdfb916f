import { button } from '../../components/controls.js';
import { card, command, empty, muted, slot } from '../../components/layout.js';
import { notice, toast } from '../../components/notice.js';
import { previewOf } from '../../components/payload.js';
import { opener, table } from '../../components/table.js';
import { openRecord } from '../../dialogs/record.js';
import { get, path } from '../../lib/api.js';
import { fill, h, update } from '../../lib/dom.js';
import { amount, bytes, count, dateTime, NONE, plural } from '../../lib/format.js';
import { live } from '../../lib/live.js';
import { may } from '../../lib/me.js';
import { queryText, rememberQuery, repeated } from '../../lib/router.js';
import { heldNotice } from './held-records.js';
import { recordFilters, SEARCHES } from './record-filters.js';
import { RecordSearch } from './record-search.js';

const LONG_OPEN_MS = 3000;

/** The record browser. */
export function recordsTab(page, topic) {
  const [body, foot, summary] = [slot('.records'), h('div.card-foot'), h('span.muted', { role: 'status' })];
  const follow = button('Follow', () => start({ ...(filters.read() ?? query), follow: query.follow ? null : 'true' }), {
    symbol: 'tower-broadcast',
  });
  const [held, lacking] = [h('div.held'), h('div.held')];
  let query, search, stopped, open;

  function start(newQuery) {
    stopped?.abort();
    stopped = new AbortController();
    query = newQuery;
    rememberQuery(query);
    fill(page.problems);
    fill(summary, 'Reading…');
    search = new RecordSearch(topic.name, query);
    follow.hidden = !search.canFollow;
    follow.ariaPressed = String(isFollowing());
    open = [];
    fill(held);
    fill(lacking);
    live({ ...page, signal: signal() }, load, isFollowing() ? 1000 : Infinity);
  }

  // The transactions are asked for first, so that one which ends meanwhile cannot hide records unseen.
  async function load(cancel) {
    if (query.isolation !== 'read_uncommitted') {
      const asked = { partition: query.partition, limit: 10_000 };
      const ask = () => get(path`topics/${topic.name}/open-transactions`, asked, cancel);
      // A partition whose leader has just died is left out once the cluster knows that.
      const { items } = await ask().catch((error) => (error.status === 503 ? ask() : Promise.reject(error)));
      // A follower sees the records of a short transaction a moment later anyway.
      open = items.filter((one) => !isFollowing() || (one.age_ms ?? Infinity) > LONG_OPEN_MS);
      update(
        held,
        heldNotice(open, () => filters.form.elements.isolation.click()),
      );
    }
    await (search.hasRead ? readNew(cancel) : readMore(cancel));
  }

  const readMore = (cancel) =>
    search.readMore(cancel, () => show({ isBusy: true })).finally(() => cancel.aborted || show());

  async function readNew(cancel) {
    if (!(await search.readNew(cancel))) {
      const newest = new RecordSearch(topic.name, query);
      await newest.readMore(cancel);
      search = newest;
    }
    show();
  }

  const signal = () => AbortSignal.any([page.signal, stopped.signal]);
  const isFollowing = () => Boolean(query.follow) && search.canFollow;

  function show({ isBusy } = {}) {
    if (!search.hasRead) return [summary, body, foot].forEach((part) => fill(part));
    const { records, isFiltered, isAtEnd, scanned, remaining, offline } = search;
    update(lacking, offline.length > 0 && notice('warn', lackOf(offline, 'list')));
    const onOpen = (record) => openRecord(topic, record, () => search.whole(record, page.signal), query);
    const key = ({ partition, offset }) => `${partition}:${offset}`;
    update(body, records.length ? table(columns(onOpen, query), records, { key }) : nothing(isBusy));
    update(
      summary,
      isFiltered ? `${count(records.length)} found in ${plural(scanned, 'record')}` : plural(records.length, 'record'),
      search.understood && ` · ${search.understood}`,
    );
    const more = () => readMore(signal());
    update(
      foot,
      !isAtEnd &&
        !isFollowing() && [
          h('span', `${amount(remaining)} more to ${isFiltered ? 'search' : 'read'}`),
          isBusy ? h('span', 'Reading…') : button(isFiltered ? 'Search on' : 'Load more', more),
        ],
    );
  }

  function nothing(isBusy) {
    if (!search.isAtEnd) return empty('magnifying-glass', isBusy ? 'Searching…' : 'Nothing found so far');
    if (isFollowing())
      return empty('tower-broadcast', 'Waiting for records', 'New records appear here as they arrive.');
    if (search.offline.length > 0) return empty('inbox', 'No record in the other partitions');
    if (search.isFiltered || query.from || query.until || query.partition)
      return empty(
        'magnifying-glass',
        'No record matches',
        search.isFiltered && !query.ignore_case && 'The search tells upper from lower case.',
      );
    if (open.length > 0) return empty('inbox', 'No committed record can be read yet');
    return may(topic, 'Write') && !topic.mirror
      ? empty(
          'inbox',
          'No records yet',
          'Produce one with the button above, or in a terminal.',
          command(`echo hello | flymq-cli produce ${topic.name}`),
        )
      : empty('inbox', 'No records yet');
  }

  // What is typed counts, also if nobody has pressed Search. So the list shows what the file has.
  async function save() {
    const typed = filters.read();
    if (!typed) return;
    const chosen = { ...typed, follow: query.follow };
    if (queryText(chosen) !== queryText(query)) start(chosen);
    const { records, offline } = await search.exportAll(`${topic.name}.jsonl`, page.signal);
    const done = `Exported ${plural(records, 'record')}`;
    if (offline.length > 0) toast(`${done}. ${lackOf(offline, 'file')}`, 'warn');
    else toast(done);
  }

  addEventListener('produced', () => start(query), { signal: page.signal });
  const first = { ...page.query, ...Object.fromEntries(SEARCHES.map((name) => [name, repeated(name).filter(Boolean)])) };
  const filters = recordFilters(topic, first, (chosen) => start({ ...chosen, follow: query.follow }));
  start(first);
  return card(null, [
    filters.form,
    lacking,
    held,
    h('div.toolbar.record-tools', summary, h('div.row.push', follow, button('Export', save, { symbol: 'download' }))),
    body,
    foot,
  ]);
}

const lackOf = (offline, what) =>
  offline.length === 1
    ? `Partition ${offline[0]} is offline. The ${what} lacks its records.`
    : `The partitions ${offline.join(', ')} are offline. The ${what} lacks their records.`;

const columns = (open, { key_as, value_as }) => [
  { title: 'Time', kind: 'tight', cell: (record) => opener(timeOf(record), () => open(record)) },
  { title: 'Partition', kind: 'number tight', isOptional: true, cell: (record) => record.partition },
  { title: 'Offset', kind: 'number tight', isOptional: true, cell: (record) => count(record.offset) },
  { title: 'Key', kind: 'key', isOptional: true, cell: (record) => previewOf(record, 'key', key_as) },
  { title: 'Value', kind: 'grow', cell: (record) => previewOf(record, 'value', value_as) },
  {
    title: 'Size',
    kind: 'number tight',
    isOptional: true,
    cell: (record) => muted(record.value === null ? NONE : bytes(record.value_bytes)),
  },
];

function timeOf({ timestamp }) {
  if (timestamp < 0) return 'no time';
  const [date, time] = dateTime(timestamp).split(' ');
  return [h('span.muted.optional', `${date} `), time, muted(`.${String(timestamp % 1000).padStart(3, '0')}`)];
}
