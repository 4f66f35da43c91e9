//! The checker itself: histories that have an explanation, and some that have none.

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

/// Adds a call that was refused, or whose outcome is unknown.
fn unacknowledged(history: &History, operation: Operation, is_refused: bool) {
    let call = history.call("register", operation);
    if is_refused {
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
        "a value nobody wrote"
    );
}

#[test]
fn a_swap_happens_exactly_if_its_expectation_held() {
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
fn an_unknown_write_may_happen_late_or_never_and_a_refused_one_not_at_all() {
    for (is_refused, seen, expected) in [
        (false, None, true),
        (false, Some(1), true),
        (true, None, true),
        (true, Some(1), false),
    ] {
        let history = History::default();
        unacknowledged(&history, Write(1), is_refused);
        for seen in [None, seen] {
            let call = history.call("register", Read(None));
            history.returned(call, Read(seen));
        }
        assert_eq!(holds(&history), expected, "{is_refused} {seen:?}");
    }
}

#[test]
fn registers_are_judged_one_by_one() {
    let history = History::default();
    for (key, operation) in [("right", Write(1)), ("wrong", Read(Some(1)))] {
        let call = history.call(key, operation.clone());
        history.returned(call, operation);
    }
    assert_eq!(history.check(), ["wrong"]);
}

#[test]
fn a_write_that_nobody_saw_may_explain_a_failed_swap() {
    for (is_refused, expected) in [(false, true), (true, false)] {
        let history = sequential([Write(1)]);
        unacknowledged(&history, Write(2), is_refused);
        let call = history.call("register", swap(Some(1), 3, false));
        history.returned(call, swap(Some(1), 3, false));
        assert_eq!(holds(&history), expected, "refused: {is_refused}");
    }
}

#[test]
fn an_unknown_write_may_show_only_through_unknown_swaps() {
    for (is_refused, expected) in [(false, true), (true, false)] {
        let history = History::default();
        unacknowledged(&history, Write(1), is_refused);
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
        assert_eq!(holds(&history), expected, "refused: {is_refused}");
    }
}
