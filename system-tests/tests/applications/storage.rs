//! MinIO with boto3, and the Distribution registry with skopeo.

use std::fs;

use tidegate_testkit::{Server, TEST_TIMEOUT, eventually, http, installed};

use super::fixture::{
    authority, gateway, isolated, python, random_bytes, run, target, target_with_host_kept,
};

#[test]
#[ignore = "installs MinIO and boto3; run by make peers"]
fn an_s3_server_accepts_the_signatures_of_boto3() -> anyhow::Result<()> {
    let server = Server::start(|port, folder| {
        let mut command = isolated(installed("minio")?, folder);
        // It would look for updates, and open a port for its console on all addresses.
        command.envs([("MINIO_UPDATE", "off"), ("MINIO_BROWSER", "off")]);
        command.args(["server", "data", &format!("--address=127.0.0.1:{port}")]);
        Ok(command)
    })?;
    eventually("MinIO to be ready", TEST_TIMEOUT, || {
        let address = ([127, 0, 0, 1], server.port()).into();
        Ok(http::get(address, "/minio/health/cluster")?.status == 200)
    })?;
    let system = gateway("/", &target_with_host_kept(&server))?;
    let mut client = python(system.data_dir())?;
    // A retry would hide a failure.
    client.env("AWS_MAX_ATTEMPTS", "1");
    client.env("AWS_EC2_METADATA_DISABLED", "true");
    let url = format!("http://{}", authority(&system)?);
    run(client.args(["-m", "s3_client", &url]))?;
    Ok(())
}

#[test]
#[ignore = "installs a container registry and skopeo; run by make peers"]
fn skopeo_pushes_and_pulls_only_through_the_gateway() -> anyhow::Result<()> {
    let server = Server::start(|port, folder| {
        let settings = format!(
            "version: 0.1\nhttp: {{addr: '127.0.0.1:{port}'}}\nstorage: {{filesystem: {{rootdirectory: data}}}}"
        );
        fs::write(folder.join("registry.yaml"), settings)?;
        let program = installed("docker-registry")?.join("docker-registry");
        let mut command = isolated(program, folder);
        command.args(["serve", "registry.yaml"]);
        Ok(command)
    })?;
    let system = gateway("/", &target(&server))?;
    let (home, edge) = (system.data_dir(), authority(&system)?);
    let copy = |arguments: &[&str]| {
        let mut command = isolated(installed("skopeo")?, home);
        // As root, it would keep its cache in /var/lib.
        command.env("_CONTAINERS_ROOTLESS_UID", "1");
        command.args(["--debug", "--insecure-policy", "copy"]);
        run(command.args(arguments))
    };
    fs::write(home.join("file"), random_bytes(20 << 20))?;
    run(isolated("tar", home).args(["-cf", "layer.tar", "file"]))?;
    let image = format!("docker://{edge}/shop:1");

    let pushed = copy(&["--dest-tls-verify=false", "tarball:layer.tar", &image])?;
    let pulled = copy(&[
        "--src-tls-verify=false",
        "--dest-decompress",
        &image,
        "dir:pulled",
    ])?;

    let upload = format!("PATCH http://{edge}/v2/shop/blobs/uploads/");
    assert!(pushed.contains(&upload), "{pushed}");
    let registry = format!("127.0.0.1:{}", server.port());
    for log in [pushed, pulled] {
        assert!(!log.contains(&registry), "{log}");
    }
    let layer = fs::read(home.join("layer.tar"))?;
    let mut files = fs::read_dir(home.join("pulled"))?.flatten();
    assert!(files.any(|file| fs::read(file.path()).is_ok_and(|blob| blob == layer)));
    Ok(())
}
