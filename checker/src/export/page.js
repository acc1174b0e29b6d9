'use strict';

// Shows one step at a time. Without scripts, the page lists all of them.
const states = [...document.querySelectorAll('article')];
const chart = document.getElementById('chart');
let current = 0;

function select(step) {
    current = Math.max(0, Math.min(step, states.length - 1));
    states.forEach((state, at) => { state.hidden = at !== current; });
    for (const drawn of chart.querySelectorAll('[data-step]')) {
        drawn.classList.toggle('current', Number(drawn.dataset.step) === current);
    }
}

function go(step) {
    document.getElementById('full').open = true;
    select(step);
    chart.querySelector('.current .dot')?.scrollIntoView({ block: 'center' });
}

document.getElementById('back').addEventListener('click', () => go(current - 1));
document.getElementById('next').addEventListener('click', () => go(current + 1));
for (const drawn of document.querySelectorAll('[data-step]')) {
    drawn.addEventListener('click', () => go(Number(drawn.dataset.step)));
}
document.addEventListener('keydown', (event) => {
    const move = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
    if (move && !event.altKey && !event.metaKey) {
        event.preventDefault();
        go(current + move);
    }
});
chart.addEventListener('scroll', () => {
    chart.querySelector('.names').setAttribute('transform', `translate(0 ${chart.scrollTop})`);
});
select(1);
