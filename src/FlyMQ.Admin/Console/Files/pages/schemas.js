import { button, checkbox } from '../components/controls.js';
import { badge, card, command, empty, link, pageHead } from '../components/layout.js';
import { pagedList } from '../components/list.js';
import { table } from '../components/table.js';
import { openRegisterSchema } from '../dialogs/register-schema.js';
import { openSchemaSettings } from '../dialogs/schema-settings.js';
import { get } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { count, NONE } from '../lib/format.js';
import { mayOnCluster } from '../lib/me.js';
import { FORMATS } from '../lib/schemas.js';

/** @typedef {import('../lib/schemas.js').Subject} Subject */

/**
 * @param {Subject} subject
 * @returns {unknown[]}
 */
export const subjectMarks = (subject) => [
  !subject.latest && subject.deleted_versions > 0 && badge('plain', 'Deleted'),
  subject.settings.mode !== 'READWRITE' && badge('warn', subject.settings.mode),
];

/** @type {Array<{title: string, kind?: 'grow'|'number', isOptional?: boolean, cell: (subject: any) => unknown}>} */
const COLUMNS = [
  { title: 'Subject', kind: 'grow', cell: (s) => [link(['schemas', s.name], s.name, null), subjectMarks(s)] },
  { title: 'Format', cell: (s) => FORMATS[s.latest?.type] ?? NONE },
  { title: 'Compatibility', isOptional: true, cell: (s) => s.settings.compatibility },
  { title: 'Versions', kind: 'number', isOptional: true, cell: (s) => count(s.versions) },
  { title: 'Latest', kind: 'number', cell: (s) => s.latest?.version ?? NONE },
  { title: 'Id', kind: 'number', isOptional: true, cell: (s) => s.latest?.id ?? NONE },
];

/**
 * @param {import('../lib/schemas.js').Page} page
 * @returns {HTMLElement[]}
 */
export default function schemas(page) {
  const list = pagedList(page, {
    address: 'subjects',
    filters: { q: page.query.q, deleted: page.query.deleted },
    render: (/** @type {Subject[]} */ items) =>
      table(COLUMNS, items, { key: (/** @type {Subject} */ one) => one.name }),
    whenEmpty: () =>
      empty(
        'file-code',
        'No schemas yet',
        'A subject appears when a serializer registers its schema. Register one with the button above, or in a terminal.',
        command('flymq-cli schemas register orders-value order.avsc'),
      ),
  });
  const deleted = checkbox('deleted', 'Show deleted subjects', {
    checked: page.query.deleted === 'true',
    onchange: (/** @type {{target: HTMLInputElement}} */ { target }) =>
      list.filter({ deleted: target.checked ? 'true' : null }),
  });
  const actions = [
    mayOnCluster('Alter') &&
      button('Global settings', async () => openSchemaSettings(null, await get('schema-settings', null, page.signal)), {
        symbol: 'sliders',
      }),
    button('Register schema', () => openRegisterSchema('', null, true), { symbol: 'plus', kind: 'primary' }),
  ];
  return [
    pageHead('Schemas', { actions }),
    card(null, [h('div.toolbar', {}, list.search('Filter subjects'), h('span.push', {}, deleted)), list.content], null),
  ];
}
