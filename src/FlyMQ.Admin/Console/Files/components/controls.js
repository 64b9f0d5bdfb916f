import { h, icon } from '../lib/dom.js';
import { toast } from './notice.js';

/**
 * A button that is busy while its action runs, and tells if the action fails.
 * @param {{symbol?: string, kind?: 'primary'|'danger'|'quiet', isIconOnly?: boolean}} [look]
 */
export function button(label, action, { symbol, kind, isIconOnly } = {}) {
  async function onclick({ currentTarget }) {
    if (currentTarget.ariaBusy) return;
    currentTarget.ariaBusy = 'true';
    try {
      await action();
    } catch (error) {
      if (error.name !== 'AbortError') toast(error.message, 'bad');
    } finally {
      currentTarget.ariaBusy = null;
    }
  }
  const props = { type: 'button', class: kind, onclick };
  return isIconOnly
    ? h('button.button.square', { ...props, 'aria-label': label, title: label }, icon(symbol))
    : h('button.button', props, symbol && icon(symbol), label);
}

/** Browsers offer the clipboard only on https and on localhost. */
export const copyButton = (label, text) =>
  navigator.clipboard &&
  button(label, () => navigator.clipboard.writeText(text).then(() => toast('Copied')), {
    symbol: 'copy',
    kind: 'quiet',
    isIconOnly: true,
  });

let hints = 0;

export function field(label, control, hint) {
  const id = `hint-${++hints}`;
  if (hint) control.setAttribute('aria-describedby', id);
  return h('div.field', h('label', h('span', label), control), hint && h('small', { id }, hint));
}

export const input = (name, props) => h('input', { name, autocomplete: 'off', spellcheck: 'false', ...props });

/** @param {Array<string|[string, string]>} options Values, or pairs of value and label. */
export function select(name, options, chosen, props) {
  const pairs = options.map((option) => (Array.isArray(option) ? option : [option, option]));
  return h(
    'select',
    { name, ...props },
    pairs.map(([value, label]) => h('option', { value, selected: String(value) === String(chosen) }, label)),
  );
}

export const checkbox = (name, label, props) =>
  h('label.checkbox', h('input', { type: 'checkbox', name, ...props }), label);

/** A box that tells its text when the user pauses. The key / moves the focus to it. */
export function filterBox(label, value, onChange) {
  let timer;
  function oninput({ target }) {
    clearTimeout(timer);
    timer = setTimeout(() => target.isConnected && onChange(target.value.trim()), 200);
  }
  const box = input('filter', { type: 'search', value, placeholder: label, 'aria-label': label, oninput });
  return h('div.search', icon('magnifying-glass'), box, h('kbd', '/'));
}

/** A row of buttons of which one is pressed. */
export function segments(label, options, chosen, onChoose) {
  const group = h('div.segments', { role: 'group', 'aria-label': label });
  for (const [value, text] of options) {
    function onclick({ currentTarget }) {
      for (const other of group.children) other.ariaPressed = String(other === currentTarget);
      onChoose(value);
    }
    group.append(h('button', { type: 'button', 'aria-pressed': String(value === chosen), onclick }, text));
  }
  return group;
}
