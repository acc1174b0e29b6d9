use super::TransactionState::{
    self, CompleteAbort, CompleteCommit, Dead, Empty, Ongoing, PrepareAbort, PrepareCommit,
    PrepareEpochFence,
};

#[test]
fn state_ids_names_and_expirability_match_kafka() {
    let rows = [
        (Empty, 0, "Empty", true, true),
        (Ongoing, 1, "Ongoing", false, true),
        (PrepareCommit, 2, "PrepareCommit", false, true),
        (PrepareAbort, 3, "PrepareAbort", false, true),
        (CompleteCommit, 4, "CompleteCommit", true, true),
        (CompleteAbort, 5, "CompleteAbort", true, true),
        (Dead, 6, "Dead", false, false),
        (PrepareEpochFence, 7, "PrepareEpochFence", false, false),
    ];
    for (state, status, name, expires, persisted) in rows {
        assert_eq!(
            (state.status(), state.name(), state.may_expire()),
            (status, name, expires)
        );
        assert_eq!(
            TransactionState::from_record(status),
            persisted.then_some(state)
        );
    }
    assert_eq!(TransactionState::from_record(8), None);
    assert_eq!(TransactionState::from_record(-1), None);
}
