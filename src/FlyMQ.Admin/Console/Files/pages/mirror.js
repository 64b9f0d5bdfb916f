import { button } from '../components/controls.js';
import { missingNodesNotice } from '../components/health.js';
import { card, facts, link, muted, pageHead, stat } from '../components/layout.js';
import { findingLines } from '../components/mirror-findings.js';
import { notice, toast } from '../components/notice.js';
import { openPromotion } from '../dialogs/promote.js';
import { get, path, send } from '../lib/api.js';
import { h, update } from '../lib/dom.js';
import { bytes, count, seconds, visible } from '../lib/format.js';
import { live } from '../lib/live.js';
import { mayOnCluster } from '../lib/me.js';
import { LAG_COLUMNS, mirrorStatus, tableByName } from './mirrors.js';

/** @typedef {import('../components/mirror-findings.js').Finding} Finding */

/**
 * @typedef {object} Topic
 * @property {string} name
 * @property {string} state
 * @property {number|null} lag_records
 * @property {number|null} lag_seconds
 * @property {unknown[]} partitions
 */

/**
 * @typedef {object} Status
 * @property {import('./mirrors.js').Mirror} mirror
 * @property {Topic[]} topics
 * @property {string[]} finished
 * @property {string[]} groups
 * @property {Finding[]} problems
 * @property {Finding[]} notes
 * @property {Finding[]} stays_behind
 * @property {number|null} checked_seconds_ago
 * @property {number[]} missing_nodes
 */

const MAX_TOPICS = 100;
const MAX_LINES = 20;

/** @type {import('./mirrors.js').Column<Topic>[]} */
const COLUMNS = [
  { title: 'Topic', kind: 'grow', cell: (topic) => link(['topics', topic.name], topic.name, null) },
  { title: 'State', cell: (topic) => mirrorStatus(topic.state) },
  { title: 'Partitions', kind: 'number', isOptional: true, cell: (topic) => count(topic.partitions.length) },
  ...LAG_COLUMNS,
];

/**
 * @param {import('../lib/schemas.js').Page} page
 * @returns {Promise<HTMLElement[]>}
 */
export default async function mirrorPage(page) {
  const [, name] = page.parts;
  /** @type {Status|null} */
  let known = await get(path`mirrors/${name}`, null, page.signal);
  const [state, actions, content] = [h('span.row'), h('div.row'), h('div.stack')];
  const refresh = live(page, async (signal) => {
    const now = known ?? (await get(path`mirrors/${name}`, null, signal));
    known = null;
    update(state, mirrorStatus(now.mirror.state));
    update(actions, mayOnCluster('Alter') && buttons(now, () => refresh()));
    update(content, cards(now));
  });
  return [pageHead(name, { parent: ['Mirrors', ['mirrors']], beside: state, actions }), content];
}

/**
 * @param {Status} status
 * @param {() => Promise<void>} refresh
 * @returns {unknown[]}
 */
function buttons({ mirror: { name, state, paused }, topics }, refresh) {
  async function toggle() {
    toast((await send('PATCH', path`mirrors/${name}`, { body: { paused: !paused } })).summary);
    await refresh();
  }
  const names = topics.map((topic) => topic.name);
  return state === 'promoted'
    ? []
    : [button(paused ? 'Resume' : 'Pause', toggle), button('Promote', () => openPromotion(name, names, refresh))];
}

/**
 * @param {Status} status
 * @returns {unknown[]}
 */
function cards(status) {
  const { mirror, topics, problems, notes } = status;
  const stats = [
    stat('Records behind', count(mirror.lag_records), 'In all partitions'),
    stat('Time behind', seconds(mirror.lag_seconds), 'In the slowest partition'),
    stat('Topics', count(mirror.mirrored_topics), `${count(status.finished.length)} promoted or deleted`),
    stat('Groups', count(status.groups.length), 'Their offsets follow'),
  ];
  return [
    problems.length > 0 && notice('bad', findingLines(problems, MAX_LINES)),
    missingNodesNotice(status.missing_nodes),
    card(null, h('div.stats', {}, stats), null),
    topics.length > 0 && topicsCard(topics),
    notes.length > 0 && card('Notes', h('div.padded', {}, findingLines(notes, MAX_LINES)), null),
    card('Stays behind', h('div.padded', {}, findingLines(status.stays_behind)), null),
    card('Settings', h('div.padded', {}, settings(status)), null),
  ];
}

/**
 * Shows first the topics that have stopped or fail, and then those that are furthest behind.
 * @param {Topic[]} topics
 * @returns {HTMLElement}
 */
function topicsCard(topics) {
  const need = (/** @type {Topic} */ topic) =>
    ['stopped', 'failing'].includes(topic.state)
      ? Number.MAX_VALUE
      : Math.floor(topic.lag_seconds ?? Number.MAX_SAFE_INTEGER);
  const shown = [...topics].sort((a, b) => need(b) - need(a)).slice(0, MAX_TOPICS);
  return card(
    'Topics',
    tableByName(COLUMNS, shown),
    topics.length > shown.length && muted(`The ${shown.length} that are furthest behind`),
  );
}

/**
 * @param {Status} status
 * @returns {HTMLElement}
 */
function settings({ mirror, groups, checked_seconds_ago: age }) {
  const more = groups.length > MAX_LINES ? ` and ${count(groups.length - MAX_LINES)} more` : '';
  const copied = [
    mirror.schemas && 'schemas',
    mirror.acls && 'access rules',
    mirror.users && 'users',
    mirror.quotas && 'quotas',
  ];
  return facts([
    ['Source', visible(mirror.bootstrap)],
    ['Its cluster id', visible(mirror.source_cluster_id)],
    ['Security', visible(mirror.security)],
    ['Topic pattern', visible(mirror.topics)],
    ['Group pattern', visible(mirror.groups)],
    ['Groups', visible(groups.slice(0, MAX_LINES).join(', ')) + more],
    ['Also copies', copied.filter(Boolean).join(', ')],
    ['Schemas from', mirror.schemas_from && visible(mirror.schemas_from)],
    ['Throttle', mirror.throttle_bytes_per_second > 0 && `${bytes(mirror.throttle_bytes_per_second)}/s`],
    ['Last check', age === null ? !['paused', 'promoted'].includes(mirror.state) && 'Not yet' : `${seconds(age)} ago`],
  ]);
}
