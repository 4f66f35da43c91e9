//! Tests of the linearizability checker itself.

use tidegate_sim::check::history::{
    History,
    Operation::{self, Read, Swap, Write},
};

/// A swap that found what it expected, or did not.
fn swap(expected: Option<u64>, value: u64, done: bool) -> Operation {
    Swap {
        expected,
        value,
        done: Some(done),
    }
}

/// One after the other.
fn sequential(operations: impl IntoIterator<Item = Operation>) -> History {
    let history = History::default();
    for operation in operations {
        let call = history.call("register", operation.clone());
        history.returned(call, operation);
    }
    history
}

/// Adds a call that was rejected, or whose outcome is unknown.
fn unacknowledged(history: &History, operation: Operation, is_rejected: bool) {
    let call = history.call("register", operation);
    if is_rejected {
        history.forget(call);
    } else {
        history.unknown(call);
    }
}

fn holds(history: &History) -> bool {
    history.check().is_empty()
}

#[test]
fn a_read_sees_the_newest_write() {
    assert!(holds(&sequential([Read(None), Write(1), Read(Some(1))])));
    assert!(!holds(&sequential([Write(1), Write(2), Read(Some(1))])));
    assert!(!holds(&sequential([Write(1), Read(None)])), "a lost write");
    assert!(
        !holds(&sequential([Write(1), Read(Some(7))])),
        "a value that was never written"
    );
}

#[test]
fn swap_succeeds_only_on_expected_value() {
    assert!(holds(&sequential([
        Write(1),
        swap(Some(1), 2, true),
        Read(Some(2))
    ])));
    assert!(holds(&sequential([
        Write(1),
        swap(None, 2, false),
        Read(Some(1))
    ])));
    assert!(!holds(&sequential([Write(1), swap(None, 2, true)])));
    assert!(!holds(&sequential([Write(1), swap(Some(1), 2, false)])));
}

#[test]
fn concurrent_operations_may_happen_in_any_order() {
    for (seen, expected) in [(Some(1), true), (Some(2), true), (None, false)] {
        let history = History::default();
        let calls =
            [Write(1), Write(2)].map(|write| (history.call("register", write.clone()), write));
        for (call, write) in calls {
            history.returned(call, write);
        }
        let call = history.call("register", Read(None));
        history.returned(call, Read(seen));
        assert_eq!(holds(&history), expected, "{seen:?}");
    }
}

#[test]
fn unknown_write_may_apply_but_rejected_write_may_not() {
    for (is_rejected, seen, expected) in [
        (false, None, true),
        (false, Some(1), true),
        (true, None, true),
        (true, Some(1), false),
    ] {
        let history = History::default();
        unacknowledged(&history, Write(1), is_rejected);
        for seen in [None, seen] {
            let call = history.call("register", Read(None));
            history.returned(call, Read(seen));
        }
        assert_eq!(holds(&history), expected, "{is_rejected} {seen:?}");
    }
}

#[test]
fn registers_are_checked_independently() {
    let history = History::default();
    for (key, operation) in [("right", Write(1)), ("wrong", Read(Some(1)))] {
        let call = history.call(key, operation.clone());
        history.returned(call, operation);
    }
    assert_eq!(history.check(), ["wrong"]);
}

#[test]
fn unobserved_write_may_explain_failed_swap() {
    for (is_rejected, expected) in [(false, true), (true, false)] {
        let history = sequential([Write(1)]);
        unacknowledged(&history, Write(2), is_rejected);
        let call = history.call("register", swap(Some(1), 3, false));
        history.returned(call, swap(Some(1), 3, false));
        assert_eq!(holds(&history), expected, "refused: {is_rejected}");
    }
}

#[test]
fn an_unknown_write_may_show_only_through_unknown_swaps() {
    for (is_rejected, expected) in [(false, true), (true, false)] {
        let history = History::default();
        unacknowledged(&history, Write(1), is_rejected);
        for value in [2, 3] {
            let swap = Swap {
                expected: Some(value - 1),
                value,
                done: None,
            };
            history.unknown(history.call("register", swap));
        }
        let call = history.call("register", Read(None));
        history.returned(call, Read(Some(3)));
        assert_eq!(holds(&history), expected, "refused: {is_rejected}");
    }
}
