'use strict';

// Shows one step of a run's view. The Explorer and the exported page share this script.
const Viewer = (() => {
    const SVG = 'http://www.w3.org/2000/svg';
    let current = 0;
    // The entry of the browser's history keeps this choice across a reload.
    let showsAll = window.history.state?.showsAll === true;
    /** What selects a step for the user. The Explorer replaces it, to keep the step in the address. */
    let go = select;

    /** @param {string} id */
    const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));
    /** @param {string} selector @param {ParentNode} within */
    const all = (selector, within = document) => /** @type {HTMLElement[]} */ ([...within.querySelectorAll(selector)]);
    /** The rows of the chart, indexed by step number. */
    const rows = () => all('#chart .step');
    /** @param {HTMLElement} row */
    const numberOf = (row) => Number(row.dataset.step);
    /** The steps at which Back and Next stop. */
    const stops = () => rows().filter((row) => showsAll || row.matches('.key')).map(numberOf);

    /** Prepares a view that has just been inserted. @param {(step: number) => void} navigate */
    function open(navigate) {
        go = navigate;
        const lanes = all('.lanes span').length;
        byId('chart').style.setProperty('--lanes', String(Math.max(lanes, 1)));
        byId('chart').classList.add('placed');
        for (const item of all('#chart [data-lane]')) {
            const to = Number(item.dataset.lane);
            const from = Number(item.dataset.sender ?? to);
            item.style.setProperty('--first', String(Math.min(from, to)));
            item.style.setProperty('--last', String(Math.max(from, to)));
            item.classList.toggle('leftward', to < from);
            // The text goes to the side that has more room.
            item.classList.toggle('before', from + to >= lanes);
        }
    }

    /** @param {number} step */
    function select(step) {
        const last = rows().length - 1;
        current = Math.max(0, Math.min(step, last));
        const previous = stops().filter((stop) => stop < current).pop() ?? current;
        for (const part of all('[data-from]')) {
            const [from, to] = [Number(part.dataset.from), Number(part.dataset.to)];
            part.hidden = current < from || to < current;
            part.classList.toggle('changed', from > previous);
        }
        for (const cell of all('.cell[data-step]')) {
            cell.classList.toggle('new', numberOf(cell) > previous);
        }
        for (const row of all('.step, .producer-ids [data-step]')) {
            row.classList.toggle('ahead', numberOf(row) > current);
        }
        for (const row of rows()) {
            row.ariaCurrent = numberOf(row) === current ? 'step' : null;
        }
        window.history.replaceState({ showsAll }, '');
        byId('where').textContent = `Step ${current} of ${last}`;
        /** @type {HTMLInputElement} */ (byId('all')).checked = showsAll;
        for (const [id, end] of Object.entries({ first: 0, back: 0, forth: last, last })) {
            byId(id).toggleAttribute('disabled', current === end);
        }
        layOut();
    }

    function layOut() {
        const [chart, row] = [byId('chart'), rows()[current]];
        chart.querySelector('.delays')?.remove();
        fold();
        drawDelays();
        const top = row.offsetTop + all('.rows')[0].offsetTop;
        const lowest = top - all('.lanes')[0].offsetHeight;
        const highest = row === rows().pop() ? chart.scrollHeight : top + row.offsetHeight - chart.clientHeight;
        chart.scrollTop = Math.min(Math.max(chart.scrollTop, highest), lowest);
    }

    /** Hides the key steps that are farthest from the current one until the rest fit. The decisive ones always stay. */
    function fold() {
        const [chart, steps] = [byId('chart'), rows()];
        const shown = steps.filter((row) => showsAll || row.matches('.key, [aria-current]'));
        const sendings = all('[data-sent]').map((row) => steps[Number(row.dataset.sent)]);
        const foldable = shown.filter((row) => !showsAll && !sendings.includes(row)
            && !row.matches('.fault, .defect, .violation, [data-sent], [aria-current], :last-child'));
        foldable.sort((a, b) => Math.abs(numberOf(a) - current) - Math.abs(numberOf(b) - current));
        for (const row of steps) {
            row.hidden = !shown.includes(row);
        }
        markFolds(shown);
        while (chart.scrollHeight > chart.clientHeight && foldable.length > 0) {
            /** @type {HTMLElement} */ (foldable.pop()).hidden = true;
            markFolds(shown);
        }
    }

    /** Puts a row in the place of each group of hidden steps, which leads to its middle. @param {HTMLElement[]} steps */
    function markFolds(steps) {
        all('.fold').forEach((row) => row.remove());
        /** @type {HTMLElement[]} */
        let hidden = [];
        for (const step of steps) {
            if (step.hidden) {
                hidden.push(step);
            } else if (hidden.length > 0) {
                const row = document.createElement('li');
                row.className = 'fold';
                row.dataset.step = hidden[Math.floor(hidden.length / 2)].dataset.step;
                row.textContent = `⋯ ${hidden.length} more`;
                step.before(row);
                hidden = [];
            }
        }
    }

    /** @param {Element} parent @param {string} name @param {Record<string, string | number>} attributes */
    function addShape(parent, name, attributes) {
        const shape = parent.appendChild(document.createElementNS(SVG, name));
        Object.entries(attributes).forEach(([key, value]) => shape.setAttribute(key, String(value)));
        return shape;
    }

    /** Extends the arrow of each delayed request back to the step that sent it, outside the lanes. */
    function drawDelays() {
        const list = all('.rows')[0];
        const layer = addShape(byId('chart'), 'svg', { class: 'delays', 'aria-hidden': 'true' });
        const origin = layer.getBoundingClientRect();
        const lanes = all('.lanes span').map((lane) => lane.offsetLeft + lane.offsetWidth / 2);
        all('[data-sent]', list).forEach((arrival, index) => {
            const message = all('.message', arrival)[0];
            const sending = /** @type {HTMLElement} */ (all('[data-lane]', rows()[Number(arrival.dataset.sent)]).pop());
            const x = lanes[Number(message.dataset.sender)];
            const gap = 17 + 6 * (index % 3);
            const side = message.matches('.leftward') ? lanes[lanes.length - 1] + gap : lanes[0] - gap;
            const [top, bottom] = [sending, message].map((item) => {
                const box = item.getBoundingClientRect();
                return (item.matches('.message') ? box.bottom - 4 : box.top + 7.5) - origin.top;
            });
            const bend = Math.min(14, (bottom - top) / 2);
            const corner = side + Math.sign(x - side) * bend;
            const delay = addShape(layer, 'g', { class: 'delay' });
            addShape(delay, 'path', {
                d: `M${x} ${top}H${corner}Q${side} ${top} ${side} ${top + bend}V${bottom - bend}Q${side} ${bottom} ${corner} ${bottom}H${x}`,
            });
            addShape(delay, 'circle', { cx: x, cy: top, r: 4 });
            if (bottom - top > 48) {
                addShape(delay, 'text', { transform: `translate(${side + 3} ${(top + bottom) / 2}) rotate(-90)` }).textContent = 'delayed';
            }
        });
    }

    /** The step to which a button or a key leads. @param {string} name */
    function target(name) {
        const last = rows().length - 1;
        const back = stops().filter((stop) => stop < current).pop() ?? 0;
        const forth = stops().find((stop) => stop > current) ?? last + 1;
        /** @type {Record<string, number | undefined>} */
        const targets = { first: 0, Home: 0, back, ArrowLeft: back, ArrowUp: back, k: back,
            forth, ArrowRight: forth, ArrowDown: forth, j: forth, last, End: last };
        return targets[name];
    }

    function toggleAll() {
        showsAll = !showsAll;
        go(current);
    }

    document.addEventListener('click', (event) => {
        const clicked = /** @type {Element} */ (event.target);
        const step = clicked.closest('[data-step]')?.getAttribute('data-step') ?? target(clicked.id);
        if (clicked.id === 'all') {
            toggleAll();
        } else if (step !== undefined) {
            go(Number(step));
        }
    });
    document.addEventListener('keydown', (event) => {
        if (event.ctrlKey || event.metaKey || event.altKey || rows().length === 0) {
            return;
        }
        const step = target(event.key);
        if (event.key === 'a') {
            toggleAll();
        } else if (step !== undefined) {
            event.preventDefault();
            go(step);
        }
    });
    /** Fits the chart into its pane again. */
    const refit = () => rows().length > 0 && layOut();
    window.addEventListener('resize', refit);
    document.addEventListener('toggle', refit, true);

    return { open, select };
})();

if (document.body.matches('.exported')) {
    Viewer.open(Viewer.select);
    Viewer.select(Infinity);
}
