import { h, icon } from '../lib/dom.js';

/**
 * @typedef {object} Column
 * @property {string} title
 * @property {(row: any) => any} cell
 * @property {'number'|'actions'|'grow'|'tight'} [kind]
 * @property {boolean} [isOptional] Narrow screens leave the column out.
 * @property {string} [sort] The name by which the table can be sorted by this column.
 */

/**
 * A click on a row follows the row's first link or `opener`, which the keyboard reaches too.
 * @param {Column[]} columns A column that is false is left out.
 * @param {{key?: Function, sort?: string, onSort?: Function, isDescending?: boolean}} [options]
 */
export function table(columns, rows, options = {}) {
  columns = columns.filter(Boolean);
  const classOf = (column) => [column.kind, column.isOptional && 'optional'].filter(Boolean).join(' ') || null;
  const rowOf = (row) =>
    h(
      'tr',
      { 'data-key': options.key?.(row), onclick: openRow },
      columns.map((column) => h('td', { class: classOf(column) }, column.cell(row))),
    );
  const head = columns.map((column) => heading(column, classOf(column), options));
  return h('div.scroller', { tabindex: 0 }, h('table', h('thead', h('tr', head)), h('tbody', rows.map(rowOf))));
}

/** The cell that opens its row's details. */
export const opener = (content, onclick) => h('button.opener', { type: 'button', onclick }, content);

function heading(column, classes, { sort, isDescending, onSort }) {
  if (column.kind === 'actions') return h('th', { class: classes }, h('span.unseen', column.title));
  if (!column.sort || !onSort) return h('th', { class: classes }, column.title);
  const isSorted = column.sort === sort;
  return h(
    'th',
    { class: classes, 'aria-sort': isSorted && (isDescending ? 'descending' : 'ascending') },
    h(
      'button',
      { type: 'button', onclick: () => onSort(column.sort) },
      column.title,
      isSorted && icon(isDescending ? 'arrow-down' : 'arrow-up'),
    ),
  );
}

function openRow({ target, currentTarget }) {
  if (target.closest('a, button') || !getSelection().isCollapsed) return;
  currentTarget.querySelector('td:first-child > :is(a, .opener)')?.click();
}
