'use strict';

/** @param {string} id */
const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

// Shows one step at a time. Without scripts, the page lists all of them.
const states = [...document.querySelectorAll('article')];
const chart = byId('chart');
let current = 0;

/** @param {number} step */
function select(step) {
    current = Math.max(0, Math.min(step, states.length - 1));
    states.forEach((state, at) => { state.hidden = at !== current; });
    for (const drawn of chart.querySelectorAll('[data-step]')) {
        drawn.classList.toggle('current', Number(drawn.getAttribute('data-step')) === current);
    }
}

/** @param {number} step */
function go(step) {
    byId('full').setAttribute('open', '');
    select(step);
    chart.querySelector('.current .dot')?.scrollIntoView({ block: 'center' });
}

byId('back').addEventListener('click', () => go(current - 1));
byId('next').addEventListener('click', () => go(current + 1));
for (const drawn of document.querySelectorAll('[data-step]')) {
    drawn.addEventListener('click', () => go(Number(drawn.getAttribute('data-step'))));
}
document.addEventListener('keydown', (event) => {
    const move = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
    if (move && !event.altKey && !event.metaKey) {
        event.preventDefault();
        go(current + move);
    }
});
chart.addEventListener('scroll', () => {
    chart.querySelector('.names')?.setAttribute('transform', `translate(0 ${chart.scrollTop})`);
});
select(1);
