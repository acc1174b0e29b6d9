// Appended to stateright's script, whose globals `app`, `Step` and `Status` it changes before the first response arrives.

/** @param {string} opened The fragment of the path to show if the address has none. */
function adaptPage(opened) {
    const POLL_MILLISECONDS = 1000;

    // stateright takes a property to hold in every state that is not on the path of its one counterexample.
    const StaterightStep = Step;
    Step = Object.assign(function (fields) {
        StaterightStep.call(this, { ...fields, properties: [] });
        const opening = fields.svg?.slice(0, fields.svg.indexOf('>') + 1) ?? '';
        const violated = new DOMParser().parseFromString(opening, 'text/html').querySelector('.pane')?.dataset.violated;
        if (violated === undefined) {
            return;
        }
        const names = JSON.parse(violated);
        const row = (icon, summary, name) => ({ icon, summary, name, expectation: '' });
        this.properties = names.map((name) => row('⚠️', 'Violated here: ', name));
        this.properties.push(row('✅', 'Not violated here: ', names.length > 0 ? 'the other properties' : 'every property'));
        this.icons = names.length > 0 ? '⚠️' : '✅';
    }, StaterightStep);

    // stateright knows only a search that is running and one that has visited every state.
    const StaterightStatus = Status;
    Status = function (fields) {
        StaterightStatus.call(this, fields);
        this.progress = fields.progress;
        // A search reports its figures only when it ends.
        if (fields.undecided === 'Searching') {
            this.stateCount = this.uniqueStateCount = this.maxDepth = '…';
        }
        // The last row stands for all the properties without a counterexample.
        const rest = this.properties.at(-1);
        rest.expectation = '';
        if (fields.undecided) {
            rest.summary = `🔎 ${fields.undecided}: `;
        }
    };

    const notice = document.body.appendChild(document.createElement('p'));
    notice.id = 'ended';
    notice.role = 'alert';
    notice.hidden = true;
    notice.textContent = 'This page’s server has ended: “fencepost explore” has stopped, or has closed this model to open another '
        + '(see --models). Open the model again from there.';
    let shown = '';
    setInterval(async () => {
        const text = await fetch('/.status').then((response) => response.text()).catch(() => null);
        notice.hidden = text !== null;
        if (text !== null && text !== shown) {
            shown = text;
            app.status(new Status(JSON.parse(text)));
        }
    }, POLL_MILLISECONDS);

    const followSelection = () => requestAnimationFrame(() => {
        document.querySelector('.path-list .is-selected-state')?.scrollIntoView({ block: 'nearest' });
    });
    app.selectedStep.subscribe(followSelection);
    // A new row among the properties makes the list shorter.
    new ResizeObserver(followSelection).observe(document.querySelector('.path-list'));

    if (!window.location.hash) {
        window.location.replace(opened);
    }
}
