import { h } from '../lib/dom.js';
import { bytes, NONE, seconds, visible } from '../lib/format.js';
import { button } from './controls.js';
import { badge, muted } from './layout.js';
import { table } from './table.js';

/** A table of configuration keys. Those that are set come first. With `onEdit`, keys can be changed. */
export function configTable(configs, onEdit) {
  const edit = (config) =>
    !config.read_only &&
    button(`Edit ${config.name}`, () => onEdit(config), { symbol: 'pen', kind: 'quiet', isIconOnly: true });
  const columns = [
    { title: 'Key', cell: ({ name, description }) => h('code', { title: description }, name) },
    { title: 'Value', kind: 'grow', cell: valueOf },
    { title: 'Source', isOptional: true, cell: sourceOf },
    onEdit && { title: 'Actions', kind: 'actions', cell: edit },
  ];
  return table(
    columns,
    configs.toSorted((a, b) => b.is_set - a.is_set),
    { key: (config) => config.name },
  );
}

const sourceOf = ({ is_set: isSet, source }) =>
  isSet ? badge('info', 'Set') : muted(source === 'default_config' ? 'Default' : 'Broker');

function valueOf({ name, value }) {
  if (!value) return muted(NONE);
  const meaning = meaningOf(name, Number(value));
  return [h('code', { title: value }, visible(value)), meaning && h('span.muted.meaning', meaning)];
}

function meaningOf(name, number) {
  const unit = name.match(/[._](ms|bytes)$/)?.[1];
  if (number > Number.MAX_SAFE_INTEGER || (number === -1 && name.startsWith('retention.'))) return 'no limit';
  return unit && number >= 1000 ? (unit === 'ms' ? seconds(number / 1000) : bytes(number)) : null;
}
