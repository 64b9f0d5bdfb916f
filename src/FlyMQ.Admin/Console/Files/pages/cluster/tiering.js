import { button } from '../../components/controls.js';
import { confirmDanger } from '../../components/dialog.js';
import { card, command, empty, link, muted, slot, stat, status } from '../../components/layout.js';
import { pagedList } from '../../components/list.js';
import { toast } from '../../components/notice.js';
import { table } from '../../components/table.js';
import { get, path, send } from '../../lib/api.js';
import { h, update } from '../../lib/dom.js';
import { bytes, count, dateTime, plural, seconds } from '../../lib/format.js';
import { live } from '../../lib/live.js';
import { mayOnCluster } from '../../lib/me.js';
import { reload } from '../../lib/router.js';

/**
 * @typedef {object} Tiering
 * @property {boolean} has_bucket
 * @property {number} trash_hours
 * @property {string|null} catalog_time
 * @property {string|null} stranger
 * @property {Array<{node: number, message: string}>} problems
 * @property {Loss[]|null} losses
 */

/** @typedef {{topic: string, partition: number, first_offset: number, last_offset: number, offsets: number, state: string}} Loss */

/** @typedef {{name: string, bytes: number|null, remote_bytes: number, upload_lag_bytes: number|null, upload_lag_seconds: number|null}} TieredTopic */

/** @typedef {{name: string, id: string, partitions: number, remote_bytes: number, deleted_at: string, expires_at: string}} DeletedTopic */

/** @typedef {Parameters<typeof live>[0] & {signal: AbortSignal}} Page */

/**
 * The bucket's state, the tiered topics and the trash.
 * @param {Page} page
 */
export async function tieringTab(page) {
  /** @type {Tiering} */
  const first = await get('tiering', null, page.signal);
  if (!first.has_bucket && first.problems.length === 0) {
    const text = 'With tiering.url in the settings of all nodes, topics can keep their old records in a bucket.';
    return card(null, empty('box-archive', 'No bucket', text));
  }

  const [stats, problems, lost] = [slot('.stats'), h('div'), h('div')];
  live(page, async (signal) => {
    /** @type {Tiering} */
    const tiering = await get('tiering', null, signal);
    update(stats, figures(tiering));
    update(problems, tiering.problems.length > 0 && h('div.padded', advice(tiering)));
    update(lost, tiering.losses?.length ? lossesOf(tiering.losses) : null);
  });
  const backup = mayOnCluster('Alter') && h('div.padded', button('Back up now', backUp, { symbol: 'box-archive' }));
  return [card(null, [stats, problems, lost, backup]), card('Tiered topics', topics(page)), card('Trash', trash(page))];
}

async function backUp() {
  /** @type {{topics: number, left_out_topics: number, left_out: Array<{name: string}>}} */
  const { topics, left_out_topics, left_out } = await send('POST', 'tiering/backup');
  const names = left_out.slice(0, 5).map(({ name }) => name);
  const more = left_out_topics > names.length ? ` and ${count(left_out_topics - names.length)} more` : '';
  const lacks = names.length > 0 ? `. The backup lacks ${names.join(', ')}${more}.` : '';
  toast(`Backed up ${plural(topics, 'topic')}${lacks}`, lacks ? 'warn' : 'good');
}

/** @param {Tiering} tiering */
const figures = ({ problems, stranger, losses, catalog_time, trash_hours }) => [
  stat(
    'Bucket',
    stranger || losses?.length
      ? status('bad', stranger ? 'Stopped' : 'Incomplete')
      : problems.length
        ? status('warn', 'Failing')
        : status('good', 'No failures'),
    'in the last two minutes',
  ),
  stat('Newest catalog', dateTime(catalog_time), 'the copy of the metadata in the bucket'),
  stat('Trash', trash_hours ? plural(trash_hours, 'hour') : 'Off', 'keeps the records of deleted topics'),
];

/** @param {Tiering} tiering */
const advice = ({ problems, stranger }) => [
  problems.map(({ node, message }) => h('p', `Node ${node}: ${message}`)),
  stranger && command('flymq-cli tiering adopt --dry-run'),
];

/** @type {Array<{title: string, kind?: 'number'|'grow', isOptional?: boolean, cell: (loss: Loss) => unknown}>} */
const LOSS_COLUMNS = [
  { title: 'The bucket lacks', kind: 'grow', cell: (l) => `${l.topic}-${l.partition}` },
  { title: 'First offset', kind: 'number', isOptional: true, cell: (l) => count(l.first_offset) },
  { title: 'Last offset', kind: 'number', isOptional: true, cell: (l) => count(l.last_offset) },
  { title: 'Offsets', kind: 'number', cell: (l) => count(l.offsets) },
  { title: 'State', cell: (l) => status(l.state === 'lost' ? 'bad' : 'warn', l.state.replace('_', ' ')) },
];

/** @param {Loss[]} losses */
const lossesOf = (losses) => [
  table(LOSS_COLUMNS, losses),
  losses.some((l) => l.state === 'lost') && h('div.padded', command('flymq-cli tiering give-up TOPIC --dry-run')),
];

/** @type {Array<{title: string, kind: 'number'|'grow', isOptional?: boolean, cell: (topic: TieredTopic) => unknown}>} */
const TOPIC_COLUMNS = [
  { title: 'Topic', kind: 'grow', cell: (t) => link(['topics', t.name, 'partitions'], t.name) },
  { title: 'Local', kind: 'number', cell: (t) => bytes(t.bytes) },
  { title: 'Remote', kind: 'number', cell: (t) => bytes(t.remote_bytes) },
  { title: 'Upload lag', kind: 'number', isOptional: true, cell: (t) => bytes(t.upload_lag_bytes) },
  { title: 'Waiting', kind: 'number', isOptional: true, cell: (t) => seconds(t.upload_lag_seconds) },
];

/** @param {Page} page */
const topics = (page) =>
  pagedList(page, {
    address: 'topics',
    fixed: { tiered: true },
    render: (/** @type {TieredTopic[]} */ items) => table(TOPIC_COLUMNS, items),
    whenEmpty: () =>
      empty(
        'layer-group',
        'No tiered topic',
        'Set remote.storage.enable=true for a topic, or backup.enable=true for the cluster.',
      ),
  }).content;

/** @type {Array<{title: string, kind?: 'number'|'grow'|'actions', isOptional?: boolean, cell: (topic: DeletedTopic) => unknown}>} */
const TRASH_COLUMNS = [
  { title: 'Deleted topic', kind: 'grow', cell: (t) => t.name },
  { title: 'Id', isOptional: true, cell: (t) => muted(t.id) },
  { title: 'Partitions', kind: 'number', isOptional: true, cell: (t) => count(t.partitions) },
  { title: 'Remote', kind: 'number', cell: (t) => bytes(t.remote_bytes) },
  { title: 'Expires', cell: (t) => dateTime(t.expires_at) },
  { title: 'Actions', kind: 'actions', cell: (t) => mayOnCluster('Alter') && button('Purge', () => confirmPurge(t)) },
];

/** @param {Page} page */
const trash = (page) =>
  pagedList(page, {
    address: 'tiering/trash',
    render: (/** @type {DeletedTopic[]} */ items) => [
      table(TRASH_COLUMNS, items),
      h('div.padded', command('flymq-cli topics restore NAME')),
    ],
    whenEmpty: () => empty('trash-can', 'The trash is empty', 'Deleted tiered topics appear here.'),
  }).content;

/** @param {DeletedTopic} topic */
const confirmPurge = ({ name, id }) =>
  confirmDanger({
    title: `Give up ${name}?`,
    text: 'The next sweep deletes its records in the bucket. It cannot be restored afterwards.',
    name,
    submit: 'Purge topic',
    async action() {
      toast((await send('DELETE', path`tiering/trash/${id}`)).summary);
      reload();
    },
  });
