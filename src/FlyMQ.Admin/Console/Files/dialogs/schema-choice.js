import { checkbox, field, input } from '../components/controls.js';
import { h } from '../lib/dom.js';

/**
 * @typedef {object} SchemaChoice
 * @property {HTMLElement} element
 * @property {() => Record<string, string>} read Gives the parameters of the API.
 * @property {() => boolean} isChanged Whether the user has chosen something else than at first.
 */

/**
 * The controls that have a key or a value encoded with a schema of the registry.
 * @param {'key'|'value'} part
 * @param {string} topic
 * @param {boolean} isOn
 * @returns {SchemaChoice}
 */
export function schemaChoice(part, topic, isOn) {
  const subject = input(`${part}_subject`, { value: `${topic}-${part}`, required: true });
  const version = input(`${part}_version`, { type: 'number', min: 1, placeholder: 'latest' });
  const message = input(`${part}_message`, { placeholder: 'first' });
  const inputs = /** @type {HTMLInputElement[]} */ ([subject, version, message]);
  const fields = h(
    'div.fields',
    field('Subject', subject),
    field('Version', version),
    field('Message of Protobuf', message),
  );

  /** @param {boolean} on */
  function show(on) {
    fields.hidden = !on;
    for (const control of inputs) control.disabled = !on;
  }

  /** @param {{target: HTMLInputElement}} event */
  const onchange = ({ target }) => show(target.checked);
  const read = () => Object.fromEntries(fields.hidden ? [] : inputs.map((control) => [control.name, control.value]));
  show(isOn);
  const first = JSON.stringify(read());
  const box = checkbox(`${part}_encoded`, `Encode the ${part} with a schema`, { checked: isOn, onchange });
  return { element: h('div', box, fields), read, isChanged: () => JSON.stringify(read()) !== first };
}
