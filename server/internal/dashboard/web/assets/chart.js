const height = 160;
const historySeconds = 300;
const minSpanSeconds = 30;

/** @param {string} name a colour variable of the current theme */
const colour = (name) => getComputedStyle(document.documentElement).getPropertyValue(`--${name}`);

/** @param {number} seconds */
const clock = (seconds) => new Date(seconds * 1000).toLocaleTimeString("en-GB");

/**
 * Draws a live line chart and returns a function that appends a point; null leaves a gap.
 * @param {HTMLElement} parent
 * @param {Record<string, string>} lines colour variables by label
 * @param {(value: number) => string} format
 * @returns {(values: (number | null)[]) => void}
 */
export function liveChart(parent, lines, format) {
  /** @type {[number[], ...(number | null)[][]]} */
  const data = [[], ...Object.keys(lines).map(() => [])];
  const axis = { stroke: () => colour("muted"), grid: { stroke: () => colour("line"), width: 1 }, ticks: { show: false } };
  /** @type {(show: typeof format) => import("uplot").Series.Value} */
  const hoveredOrLatest = (show) => (_plot, _value, series, index) => {
    const value = data[series].at(index ?? -1);
    return typeof value === "number" ? show(value) : "–";
  };
  const series = Object.entries(lines).map(([label, name]) => ({
    label,
    width: 2,
    stroke: () => colour(name),
    fill: () => `${colour(name)}14`,
    points: { size: 4, space: 0, fill: () => colour(name) }, // sparse traffic has no lines to draw
    value: hoveredOrLatest(format),
  }));
  /** @type {import("uplot").Options} */
  const options = {
    width: parent.clientWidth,
    height,
    cursor: { y: false, drag: { x: false } },
    legend: { markers: { stroke: (_plot, i) => `var(--${Object.values(lines)[i - 1]})` } },
    scales: {
      x: { range: () => timeRange(data[0]) },
      y: { range: (_plot, _min, max) => [0, max * 1.15 || 1] },
    },
    axes: [
      { ...axis, size: 28, gap: 8, space: 80, values: (_plot, ticks) => ticks.map(clock) },
      { ...axis, size: 60, values: (_plot, ticks) => ticks.map((tick) => format(tick)) },
    ],
    series: [{ label: "Time", value: hoveredOrLatest(clock) }, ...series],
  };
  const plot = new window.uPlot(options, data, parent);
  new ResizeObserver(() => {
    if (parent.clientWidth > 0) plot.setSize({ width: parent.clientWidth, height });
  }).observe(parent);
  addEventListener("themechange", () => plot.redraw());
  return (values) => {
    const now = Date.now() / 1000;
    data[0].push(now);
    values.forEach((value, i) => data[i + 1].push(/** @type {number} */ (value)));
    while (data[0][0] < now - historySeconds) data.forEach((column) => column.shift());
    plot.setData(data);
  };
}

/** @type {(times: number[]) => [number, number]} */
function timeRange(times) {
  const end = times.at(-1) ?? Date.now() / 1000;
  return [Math.min(times[0] ?? end, end - minSpanSeconds), end];
}
