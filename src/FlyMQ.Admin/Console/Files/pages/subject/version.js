import { button, copyButton, select } from '../../components/controls.js';
import { badge, card, facts, link } from '../../components/layout.js';
import { notice } from '../../components/notice.js';
import { changedLines, schemaText, verdict } from '../../components/schema.js';
import { confirmDeleteSchemas } from '../../dialogs/delete-schemas.js';
import { get, path } from '../../lib/api.js';
import { h } from '../../lib/dom.js';
import { visible } from '../../lib/format.js';
import { may } from '../../lib/me.js';
import { go } from '../../lib/router.js';
import { FORMATS } from '../../lib/schemas.js';

/**
 * One version: its schema, or what it has changed since the version that the address names in `from`.
 * @param {import('../../lib/schemas.js').Page} page
 * @param {import('../../lib/schemas.js').Subject} subject
 * @param {string} number
 * @param {import('../../lib/schemas.js').Version[]} versions Those that it can be compared with.
 * @returns {Promise<HTMLElement>}
 */
export async function versionCard(page, subject, number, versions) {
  const [{ name }, { from }] = [subject, page.query];
  /** @type {import('../../lib/schemas.js').Detail} */
  const detail = await get(path`subjects/${name}/versions/${number}`, null, page.signal);
  const { version, deleted } = detail.info;
  const content = from
    ? comparison(await get(path`subjects/${name}/diff`, { from, to: version }, page.signal))
    : [factsOf(detail), schemaText(detail.schema)];
  /** @type {Array<[string, string]>} */
  const others = versions
    .filter((one) => one.version !== version)
    .map((one) => [`${one.version}`, `Changes from version ${one.version}`]);
  const tools = [
    deleted && badge('plain', 'Deleted'),
    others.length > 0 &&
      select('from', [['', 'Compare with…'], ...others], from ?? '', {
        class: 'schema-choice',
        'aria-label': 'Compare with',
        onchange: (/** @type {{target: HTMLSelectElement}} */ { target }) =>
          go(['schemas', name], { version, from: target.value }),
      }),
    copyButton('Copy the schema', detail.schema),
    may(subject, 'Delete') &&
      button(
        `Delete version ${version}${deleted ? ' permanently' : ''}`,
        () => confirmDeleteSchemas(name, version, deleted),
        {
          symbol: 'trash-can',
          kind: 'quiet',
          isIconOnly: true,
        },
      ),
  ];
  return card(`Version ${version}`, h('div.padded.schema-parts', {}, content), tools);
}

/** @param {import('../../lib/schemas.js').Detail} detail */
function factsOf({ info, references, referenced_by: referrers, metadata, rule_set: rules }) {
  /** @param {{subject: string, version: number|null}} target */
  const linkTo = ({ subject, version }) => link(['schemas', subject], `${subject}, version ${version}`, { version });
  /** @param {string|null} value */
  const json = (value) => value && h('code', {}, visible(value));
  return facts([
    ['Id', info.id],
    ['Format', FORMATS[info.type]],
    ['Guid', h('code', {}, info.guid)],
    [
      'Refers to',
      references.length > 0 &&
        references.map((one) => h('div', {}, h('code', {}, visible(one.name)), ' in ', linkTo(one))),
    ],
    ['Used by', referrers.length > 0 && referrers.map((one) => h('div', {}, linkTo(one)))],
    ['Metadata', json(metadata)],
    ['Rules', json(rules)],
  ]);
}

/** @param {{from: number, to: number, diff: string[], backward_problems: string[], forward_problems: string[]}} answer */
function comparison({ from, to, diff, backward_problems: backward, forward_problems: forward }) {
  /** @type {(reader: number, writer: number, problems: string[]) => HTMLElement} */
  const reading = (reader, writer, problems) =>
    verdict(
      `Version ${reader} ${problems.length ? 'cannot' : 'can'} read what version ${writer} has written.`,
      problems,
      'warn',
    );
  return [
    changedLines(diff) ?? notice('info', 'Both have the same schema.'),
    reading(to, from, backward),
    reading(from, to, forward),
  ];
}
