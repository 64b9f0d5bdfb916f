import { checkbox, field, input } from '../components/controls.js';
import { get } from '../lib/api.js';
import { h } from '../lib/dom.js';

/**
 * @typedef {object} SchemaChoice
 * @property {HTMLElement} element
 * @property {() => Record<string, string>} read Gives the parameters of the API.
 * @property {() => boolean} ignoresRules Whether the user wants it encoded although its rules are not run.
 * @property {() => boolean} isChanged Whether the user has chosen something else than at first.
 * @property {(topic: string, encoding: Encoding|null) => void} suggest Starts anew for a topic, unless the user has typed a subject.
 */

/** @typedef {{subject: string, version?: number, message?: string}} Encoding */

/** More versions than this hardly share one schema, and more subjects hardly have a topic's name in theirs. */
const LISTED = 10000;

/**
 * The schema that a form starts with. A copy keeps that of its record, and a new record gets its topic's.
 * @param {'key'|'value'} part
 * @param {string} topic
 * @param {Record<string, any>} record
 * @returns {Promise<Encoding|null>} Null if the part is not encoded.
 */
export async function firstEncoding(part, topic, record) {
  const usual = `${topic}-${part}`;
  if (!('offset' in record)) {
    /** @type {{items: import('../lib/schemas.js').Subject[]}} */
    const { items } = await get('subjects', { q: usual, limit: LISTED }, null).catch((error) =>
      // A node whose schema registry is off answers 409.
      error.status === 409 ? { items: [] } : Promise.reject(error),
    );
    return items.some(({ name, latest }) => name === usual && latest) ? { subject: usual } : null;
  }

  if (!record[`${part}_json`]) return null;
  /** @type {{items: import('../lib/schemas.js').Version[]}} */
  const { items } = await get('schemas', { id: record[`${part}_schema_id`], limit: LISTED }, null);
  const live = items.filter(({ deleted }) => !deleted);
  const found = live.find(({ subject }) => subject === usual) ?? live.at(0);
  return { subject: found?.subject ?? usual, version: found?.version, message: record[`${part}_message`] };
}

/**
 * The controls that have a key or a value encoded with a schema of the registry.
 * @param {'key'|'value'} part
 * @param {string} topic
 * @param {Encoding|null} encoding
 * @returns {SchemaChoice}
 */
export function schemaChoice(part, topic, encoding) {
  const subject = input(`${part}_subject`, { required: true });
  const version = input(`${part}_version`, { type: 'number', min: 1, placeholder: 'latest' });
  const message = input(`${part}_message`, { placeholder: 'first' });
  const inputs = /** @type {HTMLInputElement[]} */ ([subject, version, message]);
  const rules = checkbox(
    `${part}_ignore_rules`,
    `Ignore the schema's rules: nothing in the ${part} is masked or encrypted`,
  );
  const ignoring = /** @type {HTMLInputElement} */ (rules.firstChild);
  const fields = h(
    'div',
    h('div.fields', field('Subject', subject), field('Version', version), field('Message of Protobuf', message)),
    rules,
  );

  /** @param {boolean} on */
  function show(on) {
    fields.hidden = !on;
    for (const control of inputs) control.disabled = !on;
  }

  /** @param {{target: HTMLInputElement}} event */
  const onchange = ({ target }) => show(target.checked);
  const read = () => Object.fromEntries(fields.hidden ? [] : inputs.map((control) => [control.name, control.value]));
  const box = checkbox(`${part}_encoded`, `Encode the ${part} with a schema`, { onchange });
  let first = '';
  const isChanged = () => JSON.stringify(read()) !== first;

  /** @type {SchemaChoice['suggest']} */
  function start(name, given) {
    const values = [given?.subject ?? `${name}-${part}`, given?.version ?? '', given?.message ?? ''];
    inputs.forEach((control, i) => (control.value = String(values[i])));
    /** @type {HTMLInputElement} */ (box.firstChild).checked = given !== null;
    ignoring.checked = false;
    show(given !== null);
    first = JSON.stringify(read());
    suggested = inputs[0].value;
  }

  /** @type {SchemaChoice['suggest']} */
  function suggest(name, given) {
    // A subject that the user has typed stays. The former topic's never does.
    if (fields.hidden || inputs[0].value === suggested) start(name, given);
  }

  let suggested = '';
  start(topic, encoding);
  return { element: h('div', box, fields), read, isChanged, suggest, ignoresRules: () => ignoring.checked };
}
