// Numbers for people.

/** Rounds like on paper. toFixed alone turns 0.015 into 0.01, because it is a little less in binary. */
export function decimals(number, digits) {
  if (number == null) return '–';
  const parts = 10 ** digits;
  return (Math.round((number * parts).toPrecision(15)) / parts).toFixed(digits);
}

export const percent = (share, digits = 1) =>
  share == null ? '–' : `${decimals(100 * share, digits)}\u00a0%`;

const isPlain = (name) => name === 'R²' || name === 'AUC';

/** A score in the usual way: R² and AUC as numbers, shares in percent. */
export const scoreText = (name, score, digits = 1) => (isPlain(name) ? decimals(score, digits + (name === 'AUC' ? 2 : 1)) : percent(score, digits));

/** What a model is judged by, such as 95.1 % accuracy, or R² 0.96. */
export const judged = (name, score) => (isPlain(name) ? `${name} ${scoreText(name, score)}` : `${scoreText(name, score)} ${name}`);

/** A density in few digits. */
export const roughly = (density) => percent(density, density < 0.1 ? 1 : 0);

/** A percentage for an axis, without needless digits. */
export const tick = (share) => `${Math.round(1000 * share) / 10}\u00a0%`;

/** How to label the axis of a score. */
export const ticks = (name) => (isPlain(name) || name === 'score' ? (score) => decimals(score, 2) : tick);

/** A whole number, in groups of three digits. */
const grouped = (number) => String(number).replace(/\B(?=(\d{3})+$)/g, ',');

export const count = (number, thing) =>
  thing === undefined ? grouped(number) : `${grouped(number)} ${thing}${number === 1 ? '' : 's'}`;

export function bytes(number) {
  const units = ['B', 'kB', 'MB', 'GB', 'TB'];
  let unit = 0;
  while (number >= 1000 && unit < units.length - 1) {
    number /= 1000;
    unit++;
  }
  const digits = unit === 0 || number >= 100 ? 0 : number < 10 ? 2 : 1;
  return `${number.toFixed(digits)}\u00a0${units[unit]}`;
}

/** A duration such as 2:05 or 1:02:05. */
export function clock(seconds) {
  const whole = Math.max(0, Math.round(seconds));
  const two = (n) => String(n).padStart(2, '0');
  const hours = Math.floor(whole / 3600);
  const minutes = Math.floor(whole / 60) % 60;
  return hours > 0 ? `${hours}:${two(minutes)}:${two(whole % 60)}` : `${minutes}:${two(whole % 60)}`;
}

/** A rough distance in time. */
export function ago(milliseconds) {
  const minutes = milliseconds / 60_000;
  if (minutes < 1) return 'just now';
  if (minutes < 60) return `${count(Math.floor(minutes), 'minute')} ago`;
  if (minutes < 48 * 60) return `${count(Math.floor(minutes / 60), 'hour')} ago`;
  return `${count(Math.floor(minutes / 1440), 'day')} ago`;
}

export const roundName = (round) => (round < 0 ? 'the start' : `round ${round}`);

export const sentenceCase = (text) => text[0].toUpperCase() + text.slice(1);

export const time = (milliseconds) => new Date(milliseconds).toTimeString().slice(0, 8);
