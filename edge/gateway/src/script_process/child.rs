//! The process that runs scripts.

use std::{
    fs::File,
    io::{self, BufReader, BufWriter},
    os::fd::AsFd as _,
    sync::Arc,
    time::Duration,
};

use anyhow::Context as _;
use nix::{
    sys::{
        prctl,
        signal::{SigEvent, SigSet, SigevNotify, Signal},
        timer::{Expiration, Timer, TimerSetTimeFlags},
    },
    time::ClockId,
};
use tidegate_edge_core::clock::SystemTimeAndRandom;
use tidegate_expression::TimeAndRandom;
use tidegate_policies::scripting::javascript;

use super::frame::{self, BUFFER_BYTES};

/// Processor time of a single run at which the kernel kills the process. The engine stops a script much earlier if it can.
const RUN_TIME_MAX: Duration = Duration::from_millis(500);

/// Responds to the runs on standard input until the edge closes it.
pub(crate) fn serve() -> anyhow::Result<()> {
    // A terminal and systemd signal all processes of the edge, which needs its scripts while it drains.
    SigSet::from_iter([Signal::SIGINT, Signal::SIGTERM, Signal::SIGHUP]).thread_block()?;
    prctl::set_name(c"tidegate-script")?;
    // A core dump would contain requests.
    prctl::set_dumpable(false)?;
    let kill = SigEvent::new(SigevNotify::SigevSignal {
        signal: Signal::SIGKILL,
        si_value: 0,
    });
    let mut timer = Timer::new(ClockId::CLOCK_THREAD_CPUTIME_ID, kill)
        .context("cannot limit the processor time of scripts")?;
    let clock: Arc<dyn TimeAndRandom> = Arc::new(SystemTimeAndRandom);
    // `Stdout` would write at every newline.
    let output = File::from(io::stdout().as_fd().try_clone_to_owned()?);
    let mut responses = BufWriter::with_capacity(BUFFER_BYTES, output);
    let mut requests = BufReader::with_capacity(BUFFER_BYTES, io::stdin().lock());
    // Either stream fails only if the edge is gone, or has given up on this process.
    loop {
        // Waiting takes no processor time, so the limit can be set before the run arrives.
        let limit = Expiration::OneShot(RUN_TIME_MAX.into());
        timer.set(limit, TimerSetTimeFlags::empty())?;
        let Ok(request) = frame::read(&mut requests, u64::MAX) else {
            return Ok(());
        };
        if let Some(limit) = javascript::batch_time_limit(&request) {
            timer.set(
                Expiration::OneShot(limit.into()),
                TimerSetTimeFlags::empty(),
            )?;
        }
        if frame::write(&mut responses, &javascript::respond(&request, &clock)?).is_err() {
            return Ok(());
        }
    }
}
