'use strict';

// Hides the rows that do not contain every word of the filter. A row's aliases also match.
const filter = document.getElementById('filter');

function textOf(row) {
    return `${row.textContent} ${row.dataset.also ?? ''}`.toLowerCase();
}

function apply() {
    // A ticket's pasted address stands for the ticket.
    const query = filter.value.toLowerCase().replace(/\S+\/(kafka-\d+)\S*/g, '$1');
    const words = query.split(/\s+/).filter(Boolean);
    let all = 0;
    for (const section of document.querySelectorAll('main > details')) {
        let shown = 0;
        for (const row of section.querySelectorAll('tbody > tr')) {
            const text = textOf(row);
            row.hidden = !words.every((word) => text.includes(word));
            shown += row.hidden ? 0 : 1;
        }
        document.querySelector(`nav a[href="#${section.id}"] .count`).textContent = shown;
        section.hidden = words.length > 0 && shown === 0;
        section.open = words.length > 0 || section.id === 'defects' || window.location.hash === `#${section.id}`;
        all += shown;
    }
    document.getElementById('none').hidden = all > 0;
}

for (const link of document.querySelectorAll('nav a[href^="#"]')) {
    link.addEventListener('click', () => {
        document.querySelector(link.hash).open = true;
    });
}
filter.addEventListener('input', apply);
apply();
