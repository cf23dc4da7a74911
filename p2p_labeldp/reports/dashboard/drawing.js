"use strict";
/* Drawing functions, and the cells, which board.py explains. The page has all scripts as one. */
const SVG = "http://www.w3.org/2000/svg";
const HOUR = 3600;
const DAY = 24 * HOUR;
const cells = new Map();

const byId = (id) => document.getElementById(id);
const clock = () => performance.now() / 1000;
const whole = (number) => Math.round(number).toLocaleString("en");
const under = (prefix) => [...cells.keys()].filter((key) => key.startsWith(prefix))
  .map((key) => [Number(key.slice(prefix.length)), cells.get(key)]).sort((a, b) => a[0] - b[0]);

function make(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  element.append(...children);
  return element;
}
function draw(tag, attributes = {}, ...children) {
  const element = document.createElementNS(SVG, tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  element.append(...children);
  return element;
}
function say(id, text) {
  const element = byId(id);
  if (element.textContent !== text) element.textContent = text;
}
/* Writes a time in the unit that wording.py would choose. */
function seconds(number) {
  if (number < HOUR) return `${number.toFixed(1)} s`;
  return number < 2 * DAY ? `${(number / HOUR).toFixed(1)} h` : `${(number / DAY).toFixed(1)} days`;
}
function fromTo(begin, end) {
  return `${end < HOUR ? begin.toFixed(1) : seconds(begin)} to ${seconds(end)}`;
}
function bytes(number) {
  if (number < 1e3) return `${whole(number)} B`;
  if (number < 1e6) return `${(number / 1e3).toFixed(1)} kB`;
  return number < 1e9 ? `${(number / 1e6).toFixed(1)} MB` : `${(number / 1e9).toFixed(2)} GB`;
}
