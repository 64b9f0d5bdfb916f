import { dateTime } from '../lib/format.js';
import { field, input } from './controls.js';

/** @typedef {'time'|'ago'|'offset'} Kind */

/** @type {Array<[Kind, string]>} */
export const POSITIONS = [
  ['time', 'A time'],
  ['ago', 'Some time ago'],
  ['offset', 'An offset'],
];

/**
 * The fields for a place in a partition. Only the one of the chosen kind is shown.
 * @param {number} [offset]
 */
export function positionFields(offset = 0) {
  const hourAgo = dateTime(Date.now() - 3_600_000).replace(' ', 'T');
  /** @type {Record<string, any>} */
  const inputs = {
    time: input('time', { type: 'datetime-local', step: 1, required: true, value: hourAgo }),
    ago: input('ago', { required: true, placeholder: '2d, 12h or 30m' }),
    offset: input('offset', { type: 'number', min: 0, required: true, value: offset }),
  };
  /** @type {Record<string, HTMLElement>} */
  const fields = {
    time: field('Time', inputs.time, null),
    ago: field('How long ago', inputs.ago, null),
    offset: field('Offset', inputs.offset, null),
  };
  return {
    elements: Object.values(fields),
    /** @param {string} chosen */
    show(chosen) {
      for (const kind in fields) fields[kind].hidden = inputs[kind].disabled = kind !== chosen;
    },
    /**
     * @param {string} chosen
     * @returns {{time?: string, offset?: number}} Empty for a kind that has no field.
     */
    read(chosen) {
      if (chosen === 'offset') return { offset: inputs.offset.valueAsNumber };
      if (chosen === 'ago') return { time: inputs.ago.value.trim() };
      return chosen === 'time' ? { time: new Date(inputs.time.value).toISOString() } : {};
    },
  };
}
