module apexkv

go 1.23
