module samsa/compat

go 1.27.0
