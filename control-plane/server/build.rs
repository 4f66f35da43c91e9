//! Compresses the built web console and portal, and lists their files for `include!`. Without them the list is empty.

use std::{
    env,
    error::Error,
    fmt::Write as _,
    fs::{self, File},
    io,
    path::{Path, PathBuf},
};

use flate2::{Compression, read::GzEncoder};

const CONSOLE: &str = "../../console/dist";

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo:rerun-if-changed={CONSOLE}");
    let (console, out) = (Path::new(CONSOLE), PathBuf::from(env::var("OUT_DIR")?));
    let mut names = Vec::new();
    for folder in ["", "portal/"] {
        let site = console.join(folder);
        if site.join("index.html").exists() {
            names.push(format!("{folder}index.html"));
            for asset in fs::read_dir(site.join("assets"))? {
                names.push(format!("{folder}assets/{}", asset?.file_name().display()));
            }
        }
    }
    names.sort();
    let mut list = String::new();
    for (index, name) in names.iter().enumerate() {
        let mut compressed = GzEncoder::new(File::open(console.join(name))?, Compression::best());
        io::copy(
            &mut compressed,
            &mut File::create(out.join(format!("{index}.gz")))?,
        )?;
        writeln!(list, "({name:?}, include_bytes!(\"{index}.gz\")),")?;
    }
    Ok(fs::write(out.join("console.rs"), format!("&[{list}]"))?)
}
