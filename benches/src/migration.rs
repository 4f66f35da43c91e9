//! Checks that the CPU time of `tidegate migrate` grows in proportion to the installation.

use std::{
    io::{self, Write as _},
    path::Path,
    process::Stdio,
    thread,
    time::Instant,
};

use anyhow::{Context as _, ensure};
use nix::sys::{
    resource::{UsageWho, getrusage},
    time::TimeValLike as _,
};
use tidegate_testkit::{
    System, TEST_TIMEOUT, Upstream,
    gravitee::{ADMIN_TOKEN, ENCRYPTION_SECRET, Generated, Size, StandIn},
    http::Connection,
    promptly,
};

use crate::{page, process::cpu_us, programs};

const TITLE: &str = "Migration from Gravitee";
const APIS: usize = 3000;
/// The most that ten times the objects may cost, as a factor.
const RATIO_MAX: f64 = 12.0;

#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    /// Number of APIs, with 20 applications and 2 users for every 3
    #[arg(long, value_name = "N", default_value_t = APIS)]
    apis: usize,
    /// Only serve the generated installation, and print how to reach it
    #[arg(long)]
    serve: bool,
}

/// The times of one run, in seconds.
struct Cost {
    command: f64,
    node: f64,
    elapsed: f64,
}

/// The costs of one installation.
struct Measurement {
    size: Size,
    first: Cost,
    unchanged: Cost,
}

impl Cost {
    fn cpu(&self) -> f64 {
        self.command + self.node
    }
}

impl Measurement {
    fn row(&self) -> String {
        let Size {
            apis,
            applications,
            users,
        } = self.size;
        let Cost {
            command,
            node,
            elapsed,
        } = self.first;
        let unchanged = self.unchanged.cpu();
        format!(
            "| {apis} | {applications} | {users} | {command:.1} | {node:.1} | {elapsed:.1} | {unchanged:.1} |\n"
        )
    }
}

/// Saves the results only for a release build at the default size. Fails above [`RATIO_MAX`].
pub(crate) fn run(arguments: &Arguments) -> anyhow::Result<()> {
    let (apis, upstream) = (arguments.apis, Upstream::start("upstream")?);
    if arguments.serve {
        return serve(Generated::new(size(apis), upstream.address()));
    }
    let step = 10 * Size::SMALLEST.apis;
    ensure!(
        apis.max(1).next_multiple_of(step) == apis,
        "--apis must be a positive multiple of {step}, so that a tenth has the same kinds of API"
    );
    let program = programs::folder()?.join("tidegate");
    // The small runs surround the large one, so that machine drift affects both sizes.
    let before = measure(&program, size(apis / 10), &upstream)?;
    let large = measure(&program, size(apis), &upstream)?;
    let after = measure(&program, size(apis / 10), &upstream)?;

    let ratio = large.first.cpu() / f64::midpoint(before.first.cpu(), after.first.cpu());
    let (machine, rows) = (
        page::run_info()?,
        [before.row(), large.row(), after.row()].concat(),
    );
    let body = format!(
        "{machine}. `tidegate-benches migration --apis {apis}` moves a generated installation from a\n\
         stand-in for Gravitee to one node, and then checks every key on an edge. Most applications have two subscriptions.\n\
         Times are in seconds, and a second run finds no changes.\n\n\
         | APIs | Applications | Users | CPU of the command | CPU of the node | Elapsed | CPU of both in a second run |\n\
         | ---: | ---: | ---: | ---: | ---: | ---: | ---: |\n\
         {rows}\n\
         Ten times the objects take {ratio:.1} times the CPU time.\n"
    );
    if !cfg!(debug_assertions) && apis == APIS {
        page::publish(TITLE, &body)?;
    } else {
        page::print(TITLE, &body)?;
    }
    ensure!(
        ratio <= RATIO_MAX,
        "the ratio of CPU times is above {RATIO_MAX}"
    );
    Ok(())
}

fn size(apis: usize) -> Size {
    Size {
        apis,
        applications: apis * 20 / 3,
        users: apis * 2 / 3,
    }
}

/// Serves until the process is ended. The output is a shell script.
fn serve(model: Generated) -> anyhow::Result<()> {
    let gravitee = StandIn::start(model)?;
    writeln!(
        io::stdout().lock(),
        "export GRAVITEE_URL={}\nexport GRAVITEE_TOKEN={ADMIN_TOKEN}\nexport GRAVITEE_ENCRYPTION_SECRET={ENCRYPTION_SECRET}",
        gravitee.url()
    )?;
    loop {
        thread::park();
    }
}

fn measure(program: &Path, size: Size, upstream: &Upstream) -> anyhow::Result<Measurement> {
    let gravitee = StandIn::start(Generated::new(size, upstream.address()))?;
    let program = program.to_str().context("the path is UTF-8")?;
    let system = System::start(program, &["--no-sample"])?;
    let first = migrate(&system, &gravitee)?;
    let model = gravitee.model();
    promptly(
        "the edge to treat each key as Gravitee does",
        TEST_TIMEOUT,
        || check_keys(&system, &model).map(|()| true),
    )?;
    let unchanged = migrate(&system, &gravitee)?;
    Ok(Measurement {
        size,
        first,
        unchanged,
    })
}

fn migrate(system: &System, gravitee: &StandIn) -> anyhow::Result<Cost> {
    let node = system.pid("control-1")?;
    let (command_us, node_us, start) = (exited_children_us()?, cpu_us(node)?, Instant::now());
    let output = system
        .command(&["migrate", "--from", &gravitee.url()])
        .env("GRAVITEE_TOKEN", ADMIN_TOKEN)
        .env("GRAVITEE_ENCRYPTION_SECRET", ENCRYPTION_SECRET)
        .stderr(Stdio::inherit())
        .output()?;
    let report = String::from_utf8_lossy(&output.stdout);
    ensure!(output.status.success(), "the migration failed: {report}");
    Ok(Cost {
        command: (exited_children_us()? - command_us) / 1e6,
        node: (cpu_us(node)? - node_us) / 1e6,
        elapsed: start.elapsed().as_secs_f64(),
    })
}

/// Returns the CPU time of the child processes that were waited for.
fn exited_children_us() -> anyhow::Result<f64> {
    let usage = getrusage(UsageWho::RUSAGE_CHILDREN)?;
    Ok((usage.user_time() + usage.system_time()).num_microseconds() as f64)
}

/// Calls each API with each of its keys.
fn check_keys(system: &System, model: &Generated) -> anyhow::Result<()> {
    let edge = system.edge(0)?;
    for api in &model.apis {
        let mut connection = Connection::open(edge)?;
        for key in api
            .subscriptions
            .iter()
            .flat_map(|subscription| &subscription.keys)
        {
            connection.send_get(edge, &api.path, &[("X-Gravitee-Api-Key", &key.value)])?;
            let status = connection.receive("GET")?.status;
            ensure!(
                status == api.status_for(Some(&key.value)),
                "{} responds {status} to the key {}",
                api.path,
                key.id
            );
        }
    }
    Ok(())
}
