install_data('fleet-certs', install_dir: get_option('sbindir'), install_mode: 'rwxr-xr-x')
