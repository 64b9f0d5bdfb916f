import { card, command, empty, link, pageHead, status } from '../components/layout.js';
import { pagedList } from '../components/list.js';
import { table } from '../components/table.js';
import { count, seconds, visible } from '../lib/format.js';

/**
 * @typedef {object} Mirror
 * @property {string} name
 * @property {string} state
 * @property {string} bootstrap
 * @property {string} security
 * @property {string} source_cluster_id
 * @property {string} topics
 * @property {string} groups
 * @property {boolean} schemas
 * @property {string|null} schemas_from
 * @property {boolean} acls
 * @property {boolean} users
 * @property {boolean} quotas
 * @property {boolean} paused
 * @property {number} throttle_bytes_per_second
 * @property {number} mirrored_topics
 * @property {number|null} lag_records
 * @property {number|null} lag_seconds
 */

/**
 * @template Row
 * @typedef {Omit<import('../components/table.js').Column, 'cell'> & {cell(row: Row): unknown}} Column
 */

/** @type {Record<string, ['good'|'info'|'warn'|'bad'|'plain', string]>} */
const STATES = {
  copying: ['good', 'Copying'],
  paused: ['warn', 'Paused'],
  promoting: ['info', 'Promoting'],
  promoted: ['plain', 'Promoted'],
  failing: ['bad', 'Failing'],
  stopped: ['bad', 'Stopped'],
};

/**
 * The state of a mirror, or of one of its topics.
 * @param {string} state
 * @returns {HTMLElement}
 */
export const mirrorStatus = (state) => status(...(STATES[state] ?? ['plain', state]));

/**
 * A table of mirrors or topics.
 * @template {{name: string}} Row
 * @param {Column<Row>[]} columns
 * @param {Row[]} rows
 * @returns {HTMLElement}
 */
export const tableByName = (columns, rows) =>
  table(/** @type {import('../components/table.js').Column[]} */ (columns), rows, {
    key: (/** @type {Row} */ row) => row.name,
  });

/** @type {Column<{lag_records: number|null, lag_seconds: number|null}>[]} */
export const LAG_COLUMNS = [
  { title: 'Records behind', kind: 'number', cell: (row) => count(row.lag_records) },
  { title: 'Time behind', kind: 'number', isOptional: true, cell: (row) => seconds(row.lag_seconds) },
];

/** @type {Column<Mirror>[]} */
const COLUMNS = [
  { title: 'Mirror', kind: 'grow', cell: (mirror) => link(['mirrors', mirror.name], mirror.name, null) },
  { title: 'State', cell: (mirror) => mirrorStatus(mirror.state) },
  { title: 'Source', isOptional: true, cell: (mirror) => visible(mirror.bootstrap.split(',')[0]) },
  { title: 'Topics', kind: 'number', isOptional: true, cell: (mirror) => count(mirror.mirrored_topics) },
  ...LAG_COLUMNS,
];

/**
 * @param {import('../lib/schemas.js').Page} page
 * @returns {HTMLElement[]}
 */
export default function mirrors(page) {
  const list = pagedList(page, {
    address: 'mirrors',
    render: (/** @type {Mirror[]} */ items) => tableByName(COLUMNS, items),
    whenEmpty: () =>
      empty(
        'clone',
        'No mirrors',
        'A mirror copies the topics of Kafka or of another FlyMQ live, with the same offsets. Check in a terminal what it would copy.',
        command('flymq-cli mirror create old --from kafka:9092 --dry-run'),
      ),
  });
  return [pageHead('Mirrors'), card(null, list.content, null)];
}
