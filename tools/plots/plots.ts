// Draws the plots of the page on performance from that page's own tables, so each figure stands
// once.
import { init } from 'echarts';

interface PlotSpec {
  readonly name: string;
  /** The first cell of the table's head. */
  readonly table: string;
  readonly unit: string;
  /** Each of these columns is a series. */
  readonly columns: readonly string[];
  readonly nameOf: (row: readonly string[]) => string;
}

export const PAGE = 'docs/evidence.md';

const SPECS: readonly PlotSpec[] = [
  {
    name: 'service',
    table: 'requests a second',
    unit: 'requests a second; more is better',
    columns: ['coxswain', 'with read leases', 'PostgreSQL', 'Redis'],
    nameOf: ([load]) => `${load}`,
  },
  {
    name: 'failover',
    table: 'cluster',
    unit: 'median pause of writes in ms; less is better',
    columns: ['at a follower: median, ms'],
    nameOf: ([cluster, fault]) => `${cluster}: the leader ${fault}`,
  },
  {
    name: 'pauses',
    table: 'rows in a',
    unit: 'longest wait in ms, with a million rows; less is better',
    columns: ['a call, ms', 'a key write, ms'],
    nameOf: ([table, event]) => `${table}: ${event}`,
  },
];

/** Readers with a colour deficiency can tell these apart. */
const COLOURS = ['#0072b2', '#56b4e9', '#e69f00', '#999999'];
const [WIDTH, BAR, GAP, MARGINS, CHARACTER] = [880, 15, 14, 90, 7];

/** The text of each plot, by its path. */
export function drawPlots(page: string): ReadonlyMap<string, string> {
  return new Map(SPECS.map((spec) => [`docs/plots/${spec.name}.svg`, draw(spec, page)]));
}

function draw({ columns, nameOf, table, unit }: PlotSpec, page: string): string {
  const [head = [], ...rows] = tableIn(page, table);
  const names = rows.map(nameOf);
  // The reader's font may be wider than the library assumes.
  const left = CHARACTER * Math.max(...names.map(({ length }) => length)) + GAP;
  const height = MARGINS + rows.length * (GAP + BAR * columns.length);
  const chart = init(null, null, { renderer: 'svg', ssr: true, width: WIDTH, height });
  const series = columns.map((name) => ({
    name,
    type: 'bar' as const,
    data: rows.map((row) => numberIn(row[head.indexOf(name)])),
    label: { show: true, position: 'right' as const, fontSize: 11, formatter: labelOf },
    silent: true,
  }));
  chart.setOption({
    animation: false,
    backgroundColor: '#fff',
    color: COLOURS,
    legend: { show: columns.length > 1, top: 6, itemGap: 30 },
    grid: { left, right: 50, top: 36, bottom: 44 },
    xAxis: { type: 'value', name: unit, nameLocation: 'middle', nameGap: 26 },
    yAxis: { type: 'category', inverse: true, data: names },
    series,
  });
  const svg = chart.renderToSVGString();
  chart.dispose();
  // The names of the classes are numbered within a process, and serve only the effects of a mouse.
  const plain = svg.replace(/<style[^>]*>.*<\/style>/s, '').replace(/ class="zr[^"]*"/g, '');
  return `${plain.replace('>', `>\n<title>${unit}</title>`)}\n`;
}

function labelOf({ value }: { readonly value: unknown }): string {
  return Number(value).toLocaleString('en');
}

/** The rows of the table whose head begins with this cell, without their formatting. */
function tableIn(page: string, first: string): readonly (readonly string[])[] {
  const block = page.split('\n\n').find((each) => each.startsWith(`| ${first} |`));
  if (block === undefined) throw new Error(`${PAGE} has no table '${first}'`);
  const cellsOf = (line: string) => line.replace(/[`*]/g, '').split('|').slice(1, -1);
  const lines = block.trim().split('\n').toSpliced(1, 1);
  return lines.map((line) => cellsOf(line).map((cell) => cell.trim()));
}

/** The figure before any ratio. */
function numberIn(cell: string | undefined): number {
  const digits = /^[\d,.]+/.exec(cell ?? '')?.[0];
  if (digits === undefined) throw new Error(`${PAGE} has a cell without a figure: '${cell}'`);
  return Number(digits.replaceAll(',', ''));
}
