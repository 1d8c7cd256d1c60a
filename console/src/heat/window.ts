import { useState } from 'preact/hooks';
import { ROW_PX } from './heat-table.tsx';

/** Rows that are drawn beyond each edge of the view. The table changes only after it has scrolled as far. */
const MARGIN_ROWS = 4;

/** The rows of a long heat map that are in view: from `first` to before `end`. */
export interface RowWindow {
  readonly first: number;
  readonly end: number;
  readonly onScroll: (topPx: number) => void;
}

export function useRowWindow(): RowWindow {
  const [top, setTop] = useState(0);
  return {
    first: Math.max(0, top - MARGIN_ROWS),
    end: top + Math.ceil(innerHeight / ROW_PX) + MARGIN_ROWS,
    onScroll: (topPx) => setTop(Math.floor(topPx / ROW_PX / MARGIN_ROWS) * MARGIN_ROWS),
  };
}
