import { button } from '../components/controls.js';
import { badge, card, empty, link, muted, pageHead } from '../components/layout.js';
import { pagedList } from '../components/list.js';
import { table } from '../components/table.js';
import { confirmDeleteSchemas } from '../dialogs/delete-schemas.js';
import { openRegisterSchema } from '../dialogs/register-schema.js';
import { openSchemaSettings } from '../dialogs/schema-settings.js';
import { get, path } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { plural } from '../lib/format.js';
import { may } from '../lib/me.js';
import { FORMATS } from '../lib/schemas.js';
import { subjectMarks } from './schemas.js';
import { versionCard } from './subject/version.js';

/** @typedef {import('../lib/schemas.js').Subject} Subject */
/** @typedef {import('../lib/schemas.js').Version} Version */

/** The versions that are offered for a comparison. The address can name any. */
const CHOICES = 200;

/**
 * @param {import('../lib/schemas.js').Page} page
 * @returns {Promise<HTMLElement[]>}
 */
export default async function subjectPage(page) {
  const name = page.parts[1];
  /** @type {[Subject, {items: Version[]}]} */
  const [subject, { items: versions }] = await Promise.all([
    get(path`subjects/${name}`, null, page.signal),
    get(path`subjects/${name}/versions`, { limit: CHOICES }, page.signal),
  ]);
  const shown = page.query.version ?? (subject.latest ?? versions[0])?.version;
  const summary = [
    subject.latest && FORMATS[subject.latest.type],
    plural(subject.versions, 'version'),
    subject.settings.compatibility,
  ];
  const head = pageHead(name, {
    parent: ['Schemas', ['schemas']],
    beside: h('span.row', {}, subjectMarks(subject)),
    text: muted(summary.filter(Boolean).join(' · ')),
    actions: actions(subject, page.signal),
  });
  if (shown === undefined)
    return [head, card(null, empty('file-code', 'No version yet', 'This subject has only settings.'), null)];
  const detail = await versionCard(page, subject, String(shown), versions);
  return [head, h('div.subject-columns', {}, card('Versions', versionList(page, name, Number(shown)), null), detail)];
}

/**
 * @param {Subject} subject
 * @param {AbortSignal} signal
 */
function actions(subject, signal) {
  const { name, latest } = subject;
  const mayRegister = may(subject, 'Write');
  const edit = async () =>
    openRegisterSchema(name, latest && (await get(path`subjects/${name}/versions/latest`, null, signal)), mayRegister);
  return [
    may(subject, 'AlterConfigs') &&
      button('Settings', () => openSchemaSettings(name, subject.settings), { symbol: 'sliders' }),
    may(subject, 'Delete') &&
      subject.versions + subject.deleted_versions > 0 &&
      button(latest ? 'Delete' : 'Delete permanently', () => confirmDeleteSchemas(name, null, !latest), {
        symbol: 'trash-can',
      }),
    button(mayRegister ? 'New version' : 'Check a change', edit, { symbol: 'pen', kind: 'primary' }),
  ];
}

/**
 * @param {import('../lib/schemas.js').Page} page
 * @param {string} name
 * @param {number} shown
 */
function versionList(page, name, shown) {
  /** @type {Array<{title: string, kind?: 'number', cell: (version: any) => unknown}>} */
  const columns = [
    {
      title: 'Version',
      cell: ({ version, deleted }) => [
        link(['schemas', name], `Version ${version}`, { version }),
        version === shown && [' ', badge('info', 'Shown')],
        deleted && [' ', badge('plain', 'Deleted')],
      ],
    },
    { title: 'Id', kind: 'number', cell: (one) => one.id },
  ];
  return pagedList(page, {
    address: path`subjects/${name}/versions`,
    render: (/** @type {Version[]} */ items) =>
      table(columns, items, { key: (/** @type {Version} */ one) => one.version }),
    whenEmpty: () => empty('file-code', 'No versions', null),
  }).content;
}
